import { describe } from 'node:test';
import { holdingCases } from '../../netdriver/proxy/traffic/holding-cases.ts';
import { samplingCases } from '../../netdriver/proxy/traffic/sampling-cases.ts';
import { splitCases } from '../../netdriver/proxy/traffic/split-cases.ts';
import { versionCases } from '../../netdriver/proxy/traffic/version-cases.ts';
import { noRoot } from '../../netdriver/support/hosts.ts';
import { PINNED, programPath } from '../../support/tools.ts';

const PROGRAMS = { installed: programPath('haproxy'), pinned: programPath('haproxy', PINNED) };

for (const [name, program] of Object.entries(PROGRAMS)) {
  describe(`splits, samples and holding with the ${name} HAProxy`, { skip: noRoot }, () => {
    for (const cases of [splitCases, samplingCases, holdingCases, versionCases]) cases(program);
  });
}
