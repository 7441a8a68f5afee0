import { abbreviate } from '../../../../common/base/abbreviate.ts';

const TEXT_MAX = 600;

/** A JSON object from the CA, none of whose members can be relied on. */
export type Json = { readonly [K in Member]?: unknown };
type Member =
  | 'authorizations'
  | 'certificate'
  | 'challenges'
  | 'detail'
  | 'end'
  | 'error'
  | 'externalAccountRequired'
  | 'finalize'
  | 'identifiers'
  | 'meta'
  | 'newAccount'
  | 'newNonce'
  | 'newOrder'
  | 'orders'
  | 'profiles'
  | 'renewalInfo'
  | 'start'
  | 'status'
  | 'subproblems'
  | 'suggestedWindow'
  | 'token'
  | 'type'
  | 'url'
  | 'value';

interface AcmeErrorFacts {
  /** Of the HTTP response. */
  readonly status?: number;
  /** The problem type without its URN prefix: `badNonce`. */
  readonly type?: string;
  readonly retryAfterMs?: number | undefined;
  /** The order cannot succeed, and counts against the CA's rate limits. */
  readonly isRejection?: boolean;
}

export class AcmeError extends Error {
  readonly facts: AcmeErrorFacts;

  constructor(message: string, facts: AcmeErrorFacts = {}) {
    super(message);
    this.facts = facts;
  }
}

export function factsOf(error: unknown): AcmeErrorFacts {
  return error instanceof AcmeError ? error.facts : {};
}

export function objectOf(value: unknown): Json {
  return typeof value === 'object' && value !== null ? value : {};
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** One bounded line without control characters, which is safe in logs, terminals and alerts. */
export function textOf(value: unknown): string {
  return typeof value === 'string'
    ? abbreviate(value.replace(/[\p{C}\s]+/gu, ' ').trim(), TEXT_MAX)
    : '';
}

export function problemType(problem: unknown): string {
  return /:(\w{1,40})$/.exec(textOf(objectOf(problem).type))?.[1] ?? '';
}

/** An RFC 7807 problem as text; empty if it is none. */
export function describeProblem(problem: unknown): string {
  const { detail, subproblems } = objectOf(problem);
  const details = [detail, ...listOf(subproblems).map((each) => objectOf(each).detail)];
  return textOf([problemType(problem), ...details.map(textOf)].filter(Boolean).join(': '));
}

export function rejection(message: string): AcmeError {
  return new AcmeError(message, { isRejection: true });
}
