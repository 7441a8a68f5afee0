// @covers manager/model/releases manager/workloads manager/stacks

import { seedRange, testSeeds } from '../batch/test-seeds.ts';

testSeeds('releases', seedRange(6, 200));
