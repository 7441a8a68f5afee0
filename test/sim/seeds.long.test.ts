// The seeds that follow those of seeds.test.ts.

import { seedRange, testSeeds } from './batch/test-seeds.ts';

testSeeds('drawn', seedRange(1_003, 12));
testSeeds('all', seedRange(4, 30));
testSeeds('data', seedRange(7, 50));
testSeeds('load', seedRange(2, 6));
