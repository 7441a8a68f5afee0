import { UPGRADED_FIXTURE } from '../../compat/state/fixture.ts';
import { describeFixture } from '../released-state-suite.ts';

describeFixture(UPGRADED_FIXTURE);
