import { testVerdictRates } from '../canary-rates.ts';

// This rate takes as long as all lower ones, and together they can exceed the timeout of a file.
testVerdictRates(1000);
