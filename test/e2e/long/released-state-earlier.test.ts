import { RELEASE_FIXTURES } from '../../compat/state/fixture.ts';
import { describeFixture } from '../released-state-suite.ts';

// ../released-state.test.ts has the first and the last release.
for (const fixture of RELEASE_FIXTURES.slice(1, -1)) describeFixture(fixture);
