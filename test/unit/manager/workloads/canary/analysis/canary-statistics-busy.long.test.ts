import { testVerdictRates } from './verdict-rates.ts';

// This rate takes as long as all lower ones together.
testVerdictRates(1000);
