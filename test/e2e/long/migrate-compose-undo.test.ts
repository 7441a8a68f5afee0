import { COMPOSE } from '../migration/origins.ts';
import { describeAbandonedCutovers } from '../migration/suites.ts';

describeAbandonedCutovers(COMPOSE);
