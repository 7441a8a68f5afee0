import { SAME_MACHINE } from '../migration/origins.ts';
import { describeAbandonedCutovers } from '../migration/suites.ts';

describeAbandonedCutovers(SAME_MACHINE);
