// ${NAME} and ${NAME:-default} are replaced by placeholders before YAML parses the text, and filled into the scalars afterwards.
// So a variable cannot change the structure of the file, and `{ token: ${TOKEN:-} }` does not become a nested mapping.

const REFERENCE = /\$\$\{|\$\{([A-Za-z_][A-Za-z0-9_]*)(?::-([^}\n]*))?\}|\uE000/g;
/** Placeholders consist of private-use characters. If the file itself contains these characters, they stay unchanged. */
const PLACEHOLDER = /\uE000(\d+)\uE001/g;

interface Reference {
  readonly written: string;
  readonly name?: string;
  readonly fallback?: string | undefined;
}

export interface Interpolation {
  /** The text with a placeholder for each reference. Line numbers do not change. */
  readonly text: string;
  /** Replaces the placeholders by values. @throws Error if a variable is not set */
  fill(scalar: string, isSecret?: () => boolean): string;
  /** Replaces the placeholders by the original text, for messages. */
  restore(scalar: string): string;
}

/** `$${` is a literal `${`. As in a shell, the default of `:-` also replaces an empty variable. */
export function interpolate(source: string, env: Readonly<Record<string, string | undefined>>): Interpolation {
  const references: Reference[] = [];
  const text = source.replace(REFERENCE, (written: string, name?: string, fallback?: string) => {
    references.push(name === undefined ? { written } : { written, name, fallback });
    return `\uE000${references.length - 1}\uE001`;
  });
  const each = (scalar: string, replace: (reference: Reference) => string) =>
    scalar.replace(PLACEHOLDER, (_, index: string) => replace(references[Number(index)]!));
  return {
    text,
    restore: (scalar) => each(scalar, (reference) => reference.written),
    fill(scalar, isSecret) {
      if (scalar.includes('${')) throw new Error(`has \${ without NAME} or NAME:-default}; write $\${ for a literal \${`);
      return each(scalar, ({ written, name, fallback }) => {
        if (name === undefined) return written === '$${' ? '${' : written;
        const value = env[name] === '' && fallback !== undefined ? fallback : (env[name] ?? fallback);
        if (value !== undefined) return value;
        // Others could guess the default of a secret.
        const remedy = isSecret?.() ? 'set the variable' : `set it, or write \${${name}:-default} to add a default`;
        throw new Error(`environment variable ${name} is not set; ${remedy}`);
      });
    },
  };
}
