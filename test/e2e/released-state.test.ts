import { type Fixture, RELEASE_FIXTURES } from '../compat/state/fixture.ts';
import { describeFixture } from './released-state-suite.ts';

// The first release needs every migration, and the last has every kind of object. A long test has the others.
for (const fixture of [RELEASE_FIXTURES[0], RELEASE_FIXTURES.at(-1)])
  describeFixture(fixture as Fixture);
