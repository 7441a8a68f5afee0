import { RELEASE_FIXTURES } from '../compat/state/fixture.ts';
import { describeFixture } from './released-state-suite.ts';

for (const fixture of RELEASE_FIXTURES) describeFixture(fixture);
