import { SAME_MACHINE } from '../migration/origins.ts';
import { describeGuide } from '../migration/suites.ts';

describeGuide(SAME_MACHINE);
