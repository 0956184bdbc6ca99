import type { Schemas } from '../../gateway/schemas/schemas.ts';
import { dialects } from '../../member/dialects/index.ts';
import type { FirstMembership } from './first-config.ts';

/** What `init` writes about the kinds of a membership that no single service describes. */
export interface UndescribedKinds {
  /** Entries of `kinds` that are certain. */
  readonly kinds: readonly { readonly kind: string; readonly service: false }[];
  /** Keys that only the user can decide about, each with a question. */
  readonly suggestions: readonly { readonly question: string; readonly key: string; readonly value: unknown }[];
}

export function undescribedKinds({ name, dialect, kinds: hosted }: FirstMembership, schemas: Schemas): UndescribedKinds {
  const files = new Map<string, string>();
  for (const type of schemas.written)
    if (type.kind === 'message' && !type.typeName.startsWith('google.') && !files.has(type.file.name))
      files.set(type.file.name, type.typeName);
  const open = files.size === 0 ? [] : hosted.filter((kind) => schemas.serviceOf(kind, name) === undefined);
  const entries = open.map((kind) => ({ kind, service: schemas.kinds.of(kind, name).length > 0 ? 'NAME' : false }));
  const withCandidates = (kind: string) => {
    const names = schemas.kinds.of(kind, name).map((service) => service.name);
    return names.length === 0 ? kind : `${kind} (${names.join(' or ')})`;
  };
  const isPlain = schemas.services.length === 0;
  const suggestions: UndescribedKinds['suggestions'][number][] = [];
  if (!isPlain && open.length > 0)
    suggestions.push({
      question: `Which service describes ${open.map(withCandidates).join(', ')}? Write false for a plain actor.`,
      key: 'kinds',
      value: entries,
    });
  // A wrong type can end a Go process, so the user must confirm it.
  if (dialects[dialect].envelope.failsOnUnknownTypes && entries.some(({ service }) => service === false)) {
    const types = [...files.values()];
    const question = `Plain actors get only the types that you list, and those in their files. Do the programs of the members contain ${types.join(' or ')}?`;
    // Several files can belong to several applications.
    suggestions.push({ question, key: 'wire', value: { types: types.length === 1 ? types : ['NAME'] } });
  }
  return { kinds: isPlain ? open.map((kind) => ({ kind, service: false })) : [], suggestions };
}
