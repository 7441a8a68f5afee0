import { testScenarios } from './regressions.ts';

testScenarios([2, 3]);
