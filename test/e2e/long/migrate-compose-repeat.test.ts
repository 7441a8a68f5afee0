import { COMPOSE } from '../migration/origins.ts';
import { describeRepeats } from '../migration/suites.ts';

describeRepeats(COMPOSE);
