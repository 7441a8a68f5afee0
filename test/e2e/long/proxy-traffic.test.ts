// @needs haproxy

import { describe } from 'node:test';
import { PINNED, programPath } from '../../support/tools.ts';
import { holdingCases } from '../../unit/netdriver/proxy/traffic/holding-cases.ts';
import { samplingCases } from '../../unit/netdriver/proxy/traffic/sampling-cases.ts';
import { splitCases } from '../../unit/netdriver/proxy/traffic/split-cases.ts';
import { versionCases } from '../../unit/netdriver/proxy/traffic/version-cases.ts';
import { noRoot } from '../../unit/netdriver/support/hosts.ts';

const PROGRAMS = { installed: programPath('haproxy'), pinned: programPath('haproxy', PINNED) };

for (const [name, program] of Object.entries(PROGRAMS)) {
  describe(`splits, samples and holding with the ${name} HAProxy`, { skip: noRoot }, () => {
    for (const cases of [splitCases, samplingCases, holdingCases, versionCases]) cases(program);
  });
}
