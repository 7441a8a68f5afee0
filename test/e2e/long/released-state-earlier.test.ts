import { RELEASE_FIXTURES } from '../../compat/state/fixture.ts';
import { describeFixture } from '../released-state-suite.ts';

// ../released-state.test.ts has the last release.
for (const fixture of RELEASE_FIXTURES.slice(0, -1)) describeFixture(fixture);
