import { testVerdictRates } from './verdict-rates.ts';

for (const rps of [1, 3, 10, 30, 100]) testVerdictRates(rps);
