import type { Suite } from './batch/messages.ts';

/** The seeds that have found a bug, by their `--faults`. `npm test` runs them. */
export const REGRESSION_SEEDS: Readonly<Record<Suite, readonly number[]>> = {
  drawn: [],
  all: [
    26364026, // a repeated move removed the record that the source's late report needed
  ],
  data: [
    225, // a failed move discarded its installed copy, although the source had lost the data
    730015, // volume rm deleted the last full copy, on a former standby node that was down
    734078, // the advised adoption had no effect on a copy that another replica had taken
    734812, // the oracle remembered a deletion that an earlier disaster had undone
    736405, // the oracle took the rewind of a kept copy for that of the home
    1101340421, // the user did not adopt a volume whose predecessor's removal a recovery had lost
  ],
  releases: [
    761711723, // a slot that a paused update never reached kept two tasks
    1997811238, // 400 passed where no answer of the accepted release was known
    1997811520, // a retry waited for tasks that had no deadline to listen
    1997811686, // a stored 503 of a migration excused a later release
  ],
  load: [],
};
