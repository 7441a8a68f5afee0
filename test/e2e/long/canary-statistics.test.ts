import { testVerdictRates } from '../canary-rates.ts';

for (const rps of [1, 3, 10, 30, 100]) testVerdictRates(rps);
