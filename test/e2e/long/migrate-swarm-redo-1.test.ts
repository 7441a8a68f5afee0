import { SWARM } from '../migration/origins.ts';
import { describeAbandonedReturns } from '../migration/suites.ts';

describeAbandonedReturns(SWARM, 1, 2);
