/**
 * A manager's storage without Raft, so that it follows a script: see `Step`. It reports the state
 * before and after each write, and is killed where it was told to.
 */
import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { EntryType } from 'raft-ts';
import { type Clock, systemClock } from '../../../common/async/clock.ts';
import type { LogWrite } from '../../../manager/consensus/log/disk.ts';
import type { SnapshotManifest } from '../../../manager/consensus/log/records.ts';
import { Ballast, isFullDisk } from './ballast.ts';
import { ChildLife } from './child-life.ts';
import {
  digestOf,
  EMPTY_LOG,
  type EntryDigest,
  type LogState,
  logAt,
  openState,
} from './log-state.ts';
import type { Step } from './scripts.ts';
import type { LogTask } from './tasks.ts';

/** More than a block, so that no write fits in the rest of LevelDB's last one. */
const ENTRY_BYTES = 4_200;
/** Four of these exceed the reserve on a `SmallDisk`. */
const LARGE_ENTRY_BYTES = 50_000;
const CHUNKS = 2;
const VOTERS = {
  voters: [1],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

type Chunks = Pick<SnapshotManifest, 'id' | 'chunks' | 'bytes'> & { readonly checksum: number };

const life = new ChildLife<LogTask>();
const { task, journal, points } = life;
const ballast = new Ballast(task.root);
const keys = [...task.keys];
/** The reserve's periodic check for space, which the script runs. */
let recheck: (() => void) | undefined;
const clock: Clock = {
  ...systemClock,
  setTimer(_, run) {
    recheck = run;
    return { cancel: () => {} };
  },
};
let { db, disk } = logAt(task.dir, keys, clock);
let isOpen = false;
let state = EMPTY_LOG;
let snapshotId = '';
let received: Chunks | undefined;

const STEPS: Record<Step, () => unknown> = {
  append: () => append(state, ENTRY_BYTES),
  overflow: async () => {
    for (let i = 0; i < 4; i++) await append(state, LARGE_ENTRY_BYTES);
  },
  pad: async () => {
    for (let bytes = LARGE_ENTRY_BYTES; bytes >= 1; ) {
      const ops = [{ type: 'del', key: 'x'.repeat(bytes) }] as const;
      await db.batch(ops, { sync: true }).catch(() => {
        bytes >>= 1;
      });
    }
  },
  truncate: () => append({ ...voted(), entries: state.entries.slice(0, -2) }, ENTRY_BYTES),
  vote: () => write(voted(), {}),
  commit: () => write(state, { sync: false }),
  receive: async () => {
    received = await writeChunks();
  },
  snapshot: () => adopt(state.entries.at(-2) ?? lastOf(state), false),
  install: () => adopt([lastOf(state)[0] + 10, state.term, 0], true),
  compact: async () => {
    await disk.dropSnapshotsExcept([snapshotId, received?.id ?? '']);
    await disk.compact(state.snapshot[0]);
  },
  rotate,
  'rotate-filling': () => fillingBefore('compact', rotate),
  'rotate-draining': () => {
    const get = db.get.bind(db);
    db.get = (key) => {
      db.get = get;
      const value = get(key);
      announceSpace();
      return value;
    };
    return rotate();
  },
  fill: () => ballast.takeBlocks(),
  'fill-inodes': () => ballast.takeInodes(),
  free: () => ballast.free(),
  drain,
  'drain-unopened': () => fillingBefore('open', drain),
  'drain-unreplayed': () => fillingBefore('batch sync', drain),
  restart: () => close().then(open),
};
const NEED_NO_LOG: readonly Step[] = ['fill', 'fill-inodes', 'free', 'restart'];

await life.run(async () => {
  for (const [at, step] of task.steps.entries()) {
    if (at < task.firstStep) continue;
    journal.write({ type: 'step', at });
    points.phase = `${at} ${step}: `;
    try {
      if (!isOpen && !NEED_NO_LOG.includes(step)) await open();
      await STEPS[step]();
    } catch (error) {
      if (!isFullDisk(error)) throw error;
      journal.write({ type: 'refused', at });
    }
  }
});

async function open(): Promise<void> {
  ({ db, disk } = logAt(task.dir, keys, clock));
  ({ snapshotId, ...state } = await openState(disk));
  isOpen = true;
  journal.write({ type: 'found', state });
  if (state.term === 0) await write(voted(), { identity: { raftId: 1, nodeId: 'node' } });
}

async function close(): Promise<void> {
  if (isOpen) await disk.close();
  isOpen = false;
  recheck = received = undefined;
}

async function fillingBefore(operation: string, step: () => Promise<void>): Promise<void> {
  points.onBegin = (name) => name === operation && ballast.takeBlocks();
  await step().finally(() => {
    points.onBegin = undefined;
  });
}

async function drain(): Promise<void> {
  announceSpace();
  // Reads wait for the replay.
  await db.keys();
}

function announceSpace(): void {
  ballast.free();
  const run = recheck;
  recheck = undefined;
  run?.();
}

async function write(next: LogState, change: Partial<LogWrite>): Promise<void> {
  journal.write({ type: 'attempted', state: next });
  const hardState = { term: next.term, vote: next.vote, commit: next.snapshot[0] };
  try {
    await disk.write({ hardState, sync: true, ...change });
  } catch (error) {
    // Raft stops at a failed write.
    await close();
    throw error;
  }
  state = next;
  journal.write({ type: 'acknowledged', state });
}

function voted(): LogState {
  return { ...state, term: state.term + 1, vote: (state.vote % 3) + 1 };
}

function lastOf({ entries, snapshot }: LogState): EntryDigest {
  return entries.at(-1) ?? snapshot;
}

function append(base: LogState, bytes: number): Promise<void> {
  const [last, prevTerm] = lastOf(base);
  const data = randomBytes(bytes);
  const entry = { index: last + 1, term: base.term, type: EntryType.Normal, data };
  const next = { ...base, entries: [...base.entries, digestOf(entry)] };
  return write(next, { entries: [entry], prevTerm });
}

async function writeChunks(): Promise<Chunks> {
  const id = randomBytes(8).toString('hex');
  let checksum = 0;
  for (let n = 0; n < CHUNKS; n++) {
    const data = randomBytes(ENTRY_BYTES);
    await disk.putChunk(id, n, data);
    checksum = crc32(data, checksum);
  }
  return { id, chunks: CHUNKS, bytes: CHUNKS * ENTRY_BYTES, checksum };
}

async function adopt([index, term]: EntryDigest, resetLog: boolean): Promise<void> {
  const { checksum, ...chunks } = received ?? (await writeChunks());
  received = undefined;
  const membership = { members: [], removed: [] };
  const snapshot = { ...chunks, index, term, confState: VOTERS, membership };
  const entries = state.entries.filter(([other]) => other > index);
  await write({ ...state, snapshot: [index, term, checksum], entries }, { snapshot, resetLog });
  snapshotId = chunks.id;
}

/** As the autolock controller does: the old keys are forgotten once the log is resealed. */
async function rotate(): Promise<void> {
  if (keys.length === 1) keys.unshift((keys[0] as number) + 1);
  journal.write({ type: 'keys', keys });
  await disk.reseal();
  keys.length = 1;
  journal.write({ type: 'keys', keys });
}
