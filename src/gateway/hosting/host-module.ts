import { pathToFileURL } from 'node:url';
import type { DescService } from '@bufbuild/protobuf';
import { anotherCopy, OWN_COPY } from '../../common/copies.ts';
import { toError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { orAborted } from '../../common/waiting.ts';
import { type ClusterKind, kindName, type Persistence } from '../../member/cluster/index.ts';
import type { DialectName } from '../../member/dialects/index.ts';
import { REMINDERS_KIND } from '../../member/state/reminders/reminders.ts';
import { isSystemKind } from '../clusters/kind-directory.ts';
import { ConfigError, type GatewayConfig } from '../config/index.ts';

/** The exports of the module that the configuration names in `host`. */
export interface HostModule {
  /** The kinds to host, or a function that returns the kinds to host in one membership. */
  readonly kinds:
    | readonly ClusterKind[]
    | ((membership: { readonly name: string; readonly dialect: DialectName }) => readonly ClusterKind[]);
  /** Keeps the state of the virtual actors. See `ClusterOptions.store`. */
  readonly store?: Persistence;
}

/** What the module contains. */
export interface Hosted {
  /** Returns the kinds that a membership hosts. */
  readonly kindsIn: ChooseKinds;
  readonly store: Persistence | undefined;
}

type ChooseKinds = (membership: { readonly name: string; readonly dialect: DialectName }) => readonly ClusterKind[];

/** Errors of Node.js for modules written in TypeScript, and how to solve them. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/Unknown file extension "\.ts"/, 'use Node.js 22.18 or later, which runs TypeScript, or compile the module to JavaScript'],
  [/Cannot use import statement outside a module/, 'set "type": "module" in its package.json'],
  [
    /Cannot find module '.*\.js' imported from .*\.ts$/,
    'Node.js runs TypeScript only if its imports end in .ts; for generated files use `protogate gen --import-extension ts`',
  ],
];

/** Pause between two warnings while the module loads, in ms. */
const LOADING_MS = 5000;

/**
 * Like `loadHosted`, but warns if the module takes long, because it can wait for a server that never replies.
 * @throws ConfigError (CONFIG_INVALID); the signal's reason
 */
export async function loadHostedOrWarn(host: GatewayConfig['host'], logger: Logger, signal: AbortSignal): Promise<Hosted> {
  const text =
    'the module in `host` is still loading, so the gateway has not joined its clusters and accepts no calls: check what the module waits for, such as a database';
  const timer = setInterval(() => logger.warn({ host }, text), LOADING_MS);
  try {
    return await orAborted(loadHosted(host), signal);
  } finally {
    clearInterval(timer);
  }
}

/**
 * Loads the module that the configuration names in `host`. Node.js 22.18 and later can load `.ts` files. Older versions need a loader
 * (`node --import tsx`).
 * @throws ConfigError (CONFIG_INVALID)
 */
export async function loadHosted(host: GatewayConfig['host']): Promise<Hosted> {
  if (host === undefined) return { kindsIn: () => [], store: undefined };
  if (typeof host === 'string') return loadModule(host);
  const { kindsIn, store } = await loadModule(host.module);
  return { kindsIn: (membership) => (membership.name === (host.in ?? membership.name) ? kindsIn(membership) : []), store };
}

/**
 * Returns the kinds of all memberships.
 * @throws ConfigError if actors of two clusters would share their states. The key of a state contains the name of the kind, but not the cluster
 */
export function hostedKinds({ kindsIn, store }: Hosted, memberships: GatewayConfig['memberships']): readonly ClusterKind[] {
  const hosts = new Map<string, { readonly name: string; readonly reminders: Persistence | undefined }>();
  return memberships.flatMap((membership) => {
    const kinds = kindsIn(membership);
    const reminders = kinds.find(({ names }) => names === REMINDERS_KIND)?.store;
    for (const name of kinds.map((kind) => kindName(kind, membership.dialect))) {
      const other = hosts.get(name);
      const isShared = store !== undefined || (reminders !== undefined && reminders === other?.reminders);
      // The key of a reminder contains the kind of its actor, so all clusters can host `remindersKind`.
      if (isShared && other !== undefined && other.name !== membership.name && !isSystemKind(name)) {
        const message = `the actors of ${name} in ${other.name} and in ${membership.name} would share their ${store === undefined ? 'reminders' : 'states'} in \`store\`: name the membership that hosts them in host.in, or run a gateway with its own module and store for each cluster`;
        throw new ConfigError([{ key: 'host', message }]);
      }
      hosts.set(name, { name: membership.name, reminders });
    }
    return kinds;
  });
}

/** Returns the services of the kinds of all memberships, and warns about a module without kinds. @throws see `hostedKinds` */
export function hostedServices({ host, memberships }: GatewayConfig, hosted: Hosted, logger: Logger): readonly DescService[] {
  const kinds = hostedKinds(hosted, memberships);
  if (host !== undefined && kinds.length === 0)
    logger.warn({ host }, 'the gateway hosts no actors, because the module in `host` exports no kinds: add them to `kinds`');
  return kinds.flatMap(({ service }) => service ?? []);
}

async function loadModule(file: string): Promise<Hosted> {
  let module: Partial<HostModule>;
  try {
    module = (await import(pathToFileURL(file).href)) as Partial<HostModule>;
  } catch (cause) {
    const { message } = toError(cause);
    const remedy = REMEDIES.find(([reason]) => reason.test(message));
    throw new ConfigError([{ key: 'host', message: `${file} cannot be loaded: ${message}${remedy ? `; ${remedy[1]}` : ''}` }], { cause });
  }
  const other = anotherCopy();
  if (other !== undefined) {
    const message = `${file} uses the protogate package in ${other}, but this gateway runs the package in ${OWN_COPY}. Both must be the same: start the gateway with \`npx protogate up\` in the folder of the module`;
    throw new ConfigError([{ key: 'host', message }]);
  }
  const { kinds, store } = module;
  if (typeof kinds === 'function') return { kindsIn: (membership) => checked(kinds, membership, file), store };
  if (Array.isArray(kinds)) return { kindsIn: (membership) => checked(() => kinds, membership, file), store };
  throw new ConfigError([{ key: 'host', message: `${file} does not export \`kinds\`, an array of kinds or a function that returns one` }]);
}

function checked(choose: ChooseKinds, { name, dialect }: Parameters<ChooseKinds>[0], file: string): readonly ClusterKind[] {
  const failure = (text: string, options?: ErrorOptions) => new ConfigError([{ key: 'host', message: `${file}: ${text}` }], options);
  let kinds: unknown;
  try {
    kinds = choose({ name, dialect });
  } catch (cause) {
    throw failure(`kinds() failed for membership ${name}: ${toError(cause).message}`, { cause });
  }
  if (!Array.isArray(kinds) || !kinds.every(isKind)) {
    throw failure(`the kinds of membership ${name} are not an array of objects with names and create`);
  }
  return kinds;
}

function isKind(value: unknown): value is ClusterKind {
  const { names, create } = (value ?? {}) as Partial<ClusterKind>;
  return (typeof names === 'string' || (typeof names === 'object' && names !== null)) && typeof create === 'function';
}
