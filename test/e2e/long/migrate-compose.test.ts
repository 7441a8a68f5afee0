import { COMPOSE } from '../migration/origins.ts';
import { describeGuide } from '../migration/suites.ts';

describeGuide(COMPOSE);
