import { ProtogateError } from '../../common/errors.ts';
import { checkSubject } from '../nats/client/outgoing-check.ts';
import { MAX_ACTOR_SUBJECT_BYTES } from '../nats/outgoing-subjects.ts';
import { escapeToken } from '../nats/subject.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import type { ProgramConfig } from './schema.ts';

const DEFAULT_TEMPLATE = 'actor.{kind}.{identity}.{method}';
const IDENTITY = '{identity}';
const METHOD = '{method}';

/** The subjects of the requests to a program. */
export class ProgramSubject {
  /** The template, with the kind filled in. */
  readonly text: string;
  /** Matches all these subjects. */
  readonly pattern: SubjectPattern;
  readonly #tokens: readonly string[];

  /** @throws ProtogateError CONFIG_INVALID with the reason */
  constructor({ kind, subject = DEFAULT_TEMPLATE }: Pick<ProgramConfig, 'kind' | 'subject'>) {
    const invalid = (problem: string) => new ProtogateError('CONFIG_INVALID', `${subject} ${problem}`);
    const tokens = subject.split('.').map((token) => (token === '{kind}' ? escapeToken(kind) : token));
    if (/[*>]/.test(subject)) throw invalid(`has wildcards: write ${IDENTITY} and ${METHOD} instead`);
    const unknown = tokens.find((token) => /[{}]/.test(token) && !isPlaceholder(token));
    if (unknown !== undefined) throw invalid(`contains ${unknown}: a placeholder is {kind}, ${IDENTITY} or ${METHOD}, between dots`);
    if (isPlaceholder(tokens[0])) throw invalid(`begins with ${tokens[0]}, so callers could choose any subject: begin with a fixed word`);
    this.#tokens = tokens;
    this.text = tokens.join('.');
    this.pattern = SubjectPattern.parse(tokens.map((token) => (isPlaceholder(token) ? '*' : token)).join('.'));
  }

  /** @throws ProtogateError BAD_REQUEST if the identity is empty or too long for a subject, or contains a lone surrogate */
  of(identity: string, method: string): string {
    const subject = this.#tokens.map((token) => (token === IDENTITY ? escapeToken(identity) : token === METHOD ? method : token)).join('.');
    checkSubject(subject, MAX_ACTOR_SUBJECT_BYTES);
    return subject;
  }
}

function isPlaceholder(token: string | undefined): boolean {
  return token === IDENTITY || token === METHOD;
}
