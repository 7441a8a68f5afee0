import { LAST_RELEASE } from '../compat/releases.ts';
import { Fixture } from '../compat/state/fixture.ts';
import { describeFixture } from './released-state-suite.ts';

// long/released-state-earlier.test.ts has the other releases.
describeFixture(new Fixture([LAST_RELEASE.commit]));
