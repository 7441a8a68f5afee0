import assert from 'node:assert/strict';
import { test } from 'node:test';

type Refused = { readonly code: string; readonly message: string };
type Case = readonly [what: string, check: () => void, refused?: string | Refused];

const refusal = (refused: string | Refused) =>
  typeof refused === 'string' ? { code: 'SWM_INVALID_ARGUMENT', message: refused } : refused;

/** A test for each: it is allowed, or refused with these words. */
export function run(cases: readonly Case[]): void {
  for (const [what, check, refused] of cases) {
    test(refused === undefined ? `allowed: ${what}` : `refused: ${what}`, () => {
      if (refused === undefined) check();
      else assert.throws(check, refusal(refused));
    });
  }
}
