import { COMPOSE } from '../migration/origins.ts';
import { describeAbandonedReturns } from '../migration/suites.ts';

describeAbandonedReturns(COMPOSE, 1, 2);
