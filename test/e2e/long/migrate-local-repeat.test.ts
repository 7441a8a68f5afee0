import { SAME_MACHINE } from '../migration/origins.ts';
import { describeRepeats } from '../migration/suites.ts';

describeRepeats(SAME_MACHINE);
