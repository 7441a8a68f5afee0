import { spawnSync } from 'node:child_process';
import { describe } from 'node:test';
import { edgeCases } from './edge-cases.ts';
import { matchingCases } from './matching-cases.ts';
import { optionCases } from './option-cases.ts';
import { Site } from './site.ts';
import { trafficCases } from './traffic-cases.ts';

export const noHaproxy = spawnSync('haproxy', ['-v']).error && 'needs haproxy';

/** Runs rendered configurations on the HAProxy at `program`. */
export function describeBehaviour(program: string, { isRelayed = false } = {}): void {
  describe(`${isRelayed ? 'relayed ' : ''}routes on ${program}`, {
    skip: noHaproxy,
    timeout: 180_000,
  }, () => {
    for (const cases of [matchingCases, optionCases, trafficCases, edgeCases])
      cases((t) => Site.open(t, program, { isRelayed }));
  });
}
