import { NumberText } from '../../common/number-text.ts';
import { Secret } from '../../common/secret.ts';
import { formatDuration, formatSize } from '../../common/units.ts';
import { formatPath, type Path } from './path.ts';
import type { LoadedConfig, Origin } from './problem.ts';
import { configShape, type Shape, shapeAt } from './shape.ts';
import { formatHostPort, type HostPort } from './values.ts';

/** One line of `config print`. */
export interface ConfigEntry {
  readonly key: string;
  /** In the format of the file. Secrets are `***`, and URLs have no user and password. */
  readonly value: string | number | boolean | null | readonly never[];
  readonly origin: Origin;
}

/** All values of the merged configuration, in the order of the schema. */
export function describeConfig(loaded: Pick<LoadedConfig, 'config' | 'originOf'>): ConfigEntry[] {
  return entriesOf(loaded.config, [], configShape(), loaded);
}

function entriesOf(value: unknown, path: Path, shape: Shape, loaded: Pick<LoadedConfig, 'originOf'>): ConfigEntry[] {
  const leaf = leafOf(value, shape);
  if (leaf !== undefined) return [{ key: formatPath(path), value: leaf, origin: loaded.originOf(path) }];
  const children: [string | number, unknown][] = Array.isArray(value) ? [...value.entries()] : Object.entries(value as object);
  return children.flatMap(([part, child]) => entriesOf(child, [...path, part], shapeAt(shape, [part]) ?? {}, loaded));
}

function leafOf(value: unknown, shape: Shape): ConfigEntry['value'] | undefined {
  if (value instanceof Secret || value instanceof NumberText) return String(value);
  if (shape.writeOnly === true) return '***';
  if (shape.format === 'time-span') return formatDuration(value as number);
  if (shape.format === 'byte-size') return formatSize(value as number);
  if (shape.format === 'host-port') return formatHostPort(value as HostPort);
  if (Array.isArray(value)) return value.length === 0 ? [] : undefined;
  if (value === null) return null;
  if (typeof value === 'object') return undefined;
  return value as string | number | boolean;
}
