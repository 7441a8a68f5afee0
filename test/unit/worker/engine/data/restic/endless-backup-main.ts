import { systemClock } from '../../../../../../common/async/clock.ts';
import { Restic } from '../../../../../../worker/engine/data/restic/restic.ts';

// A daemon in the middle of a backup, to be killed. Its one argument is JSON.
const { init, tags, target } = JSON.parse(process.argv[2] ?? '');
const repository = await new Restic({ clock: systemClock }, init).open(target, 'volumes');
await repository.backUpStream(process.stdin, 'state', tags, new AbortController());
