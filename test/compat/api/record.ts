import { checkoutOf } from '../checkout.ts';
import { writeEntries } from './entries.ts';
import { observeOffline } from './offline.ts';
import { observeOnline } from './online.ts';

/** Writes the public API of a release, observed from its own build. */
const [commit] = process.argv.slice(2);
if (!commit) throw new Error('usage: npm run check -- record-api COMMIT');
const checkout = checkoutOf(commit);
const first = await observeOnline(checkout);
// A field that only one of two runs shows depends on timing, and would make the test flaky.
const second = new Set(await observeOnline(checkout));
writeEntries(commit, [...observeOffline(checkout), ...first.filter((entry) => second.has(entry))]);
