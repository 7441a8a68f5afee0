import { type Random, randomInt } from '../../../common/base/random.ts';

/** The operations on a log and its disk, with their weights in drawn scripts. */
const WEIGHTS = {
  append: 8,
  /** Appends large entries until one is refused, or they would have filled the reserve. */
  overflow: 1,
  /** Fills the rest of the reserve with writes that change nothing. */
  pad: 0,
  /** A new leader replaces the last two entries. */
  truncate: 3,
  vote: 2,
  /** An unsynced write. */
  commit: 1,
  /** Stores the chunks for the next `snapshot` or `install`, which otherwise store their own. */
  receive: 2,
  snapshot: 2,
  /** A snapshot from the leader replaces the log. */
  install: 2,
  /** Deletes old snapshots and entries, unsynced. */
  compact: 3,
  /** Reseals the log with a new key. */
  rotate: 1,
  /** The disk fills just before the rotation compacts LevelDB. */
  'rotate-filling': 1,
  /** The reserve is replayed between the rotation's first read and its first write. */
  'rotate-draining': 1,
  fill: 5,
  'fill-inodes': 1,
  free: 1,
  /** Frees the disk, and lets the reserve notice. */
  drain: 3,
  /** The disk fills again before LevelDB is reopened, or before the reserve is replayed. */
  'drain-unopened': 1,
  'drain-unreplayed': 1,
  restart: 2,
};

export type Step = keyof typeof WEIGHTS;

export interface Script {
  readonly steps: readonly Step[];
  /** The steps before this one only prepare the log. */
  readonly firstKilled: number;
  /** The steps that fail for lack of space when nothing is killed. */
  readonly refused: readonly number[];
}

export const SCRIPTS = {
  reserve: script('append append', 'fill append append truncate vote drain append restart'),
  'disk that stays full': script('append fill', 'append vote'),
  'second outage': script(
    'append fill append append append drain',
    'fill append append drain fill append drain',
  ),
  'disk that fills again': script(
    'append fill append',
    'drain-unopened! truncate drain-unreplayed append drain',
  ),
  'full reserve': script('append fill append', 'overflow! fill restart! free restart append'),
  'new log on a full disk': script('fill', 'append! free append'),
  'compaction with a full reserve': script(
    'append append append snapshot receive fill append pad',
    'compact! drain install restart',
  ),
  snapshots: script(
    'append append append snapshot append append receive',
    'fill append snapshot compact snapshot! truncate drain snapshot compact',
  ),
  'snapshot from the leader': script(
    'append append append append snapshot receive',
    'compact fill append install compact drain append',
  ),
  'rotation on a full disk': script('append fill append', 'rotate! truncate drain rotate'),
  'rotation that fills the disk': script('append snapshot', 'rotate-filling! append drain rotate'),
  'rotation without inodes': script('append', 'fill-inodes rotate! append drain rotate'),
  'rotation during the replay': script('install fill append vote', 'rotate-draining restart'),
  'restart on a full disk': script(
    'append append fill append truncate',
    'restart fill append vote fill restart fill append drain',
  ),
} satisfies Record<string, Script>;

export type ScriptName = keyof typeof SCRIPTS;

export function drawSteps(random: Random, count: number): Step[] {
  const pool = Object.entries(WEIGHTS).flatMap(([step, weight]) =>
    Array<Step>(weight).fill(step as Step),
  );
  return Array.from({ length: count }, () => pool[randomInt(random, 0, pool.length - 1)] as Step);
}

/** `!` marks a step that is refused. */
function script(preparation: string, killed: string): Script {
  const words = `${preparation} ${killed}`.split(' ');
  return {
    steps: words.map((word) => word.replace('!', '') as Step),
    firstKilled: preparation.split(' ').length,
    refused: words.flatMap((word, at) => (word.endsWith('!') ? [at] : [])),
  };
}
