import { chooseSome } from '../chosen.ts';

const FILES = ['attacks', 'flood', 'ingestion', 'programs', 'soak'] as const;

/** The value for the option `skip` of a soak test. A complete run of `npm test` has time for three of them. */
export const leftOutSoak: (file: (typeof FILES)[number]) => string | false = chooseSome(3, FILES);
