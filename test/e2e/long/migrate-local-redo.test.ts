import { SAME_MACHINE } from '../migration/origins.ts';
import { describeAbandonedReturns } from '../migration/suites.ts';

// Every fourth step includes one of each kind. The files for Compose cover the rest.
describeAbandonedReturns(SAME_MACHINE, 1, 4);
