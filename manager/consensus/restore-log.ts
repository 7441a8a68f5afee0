import type { Clock } from '../../common/async/clock.ts';
import { SwarmError } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import type { RaftMembership } from '../../proto/gen/swarm/raft.ts';
import type { OpenLogDb } from './log/db.ts';
import { LogDisk } from './log/disk.ts';
import { type KeyRing, Vault } from './log/vault.ts';
import { newRaftId } from './membership/raft-id.ts';
import { SnapshotStore } from './snapshot/store.ts';

/**
 * Exceeds the entries that a cluster writes between a backup and its loss. Indexes are object
 * versions, and versions from after the backup survive elsewhere: in clients that update by
 * version, and in nodes that compare them to find the latest holder of an address.
 */
const INDEX_GAP = 1_000_000_000;

export interface RestoreLogComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly keys: KeyRing;
  readonly openLogDb?: OpenLogDb | undefined;
}

/** The initial state of the new log. */
export interface RestoredLog {
  /** The log's directory; it must not contain a log yet. */
  readonly dir: string;
  readonly nodeId: string;
  /** This manager's new advertised address. */
  readonly addr: string;
  /** The index of the state, and the membership at that index. */
  readonly index: number;
  readonly term: number;
  readonly membership: RaftMembership;
  readonly pieces: AsyncIterable<Uint8Array>;
}

/**
 * Writes a log that starts from a given state, with this node as its only member. The node gets a
 * new Raft id, because its votes and acknowledgements after the backup are unknown. All previous
 * members are removed. Resolves with the new id.
 */
export async function restoreLog(
  components: RestoreLogComponents,
  restored: RestoredLog,
): Promise<number> {
  const { random } = components;
  const { dir, nodeId, addr, membership: old } = restored;
  const index = restored.index + INDEX_GAP;
  const used = new Set([...old.removed, ...old.members.map(({ raftId }) => raftId)]);
  const raftId = newRaftId(random, (id) => used.has(id));
  const membership: RaftMembership = {
    members: [{ raftId, nodeId, addr, learner: false }],
    removed: [...used].sort((a, b) => a - b),
  };
  const disk = new LogDisk({ ...components, vault: new Vault(components) }, { dir });
  try {
    if (await disk.open()) {
      throw new SwarmError('SWM_CONFLICT', `A Raft log already exists in ${dir}.`);
    }
    const snapshots = new SnapshotStore({ ...components, disk });
    const held = snapshots.holdNew();
    const size = await snapshots.write(held.id, restored.pieces);
    const confState = {
      voters: [raftId],
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    };
    const snapshot = { id: held.id, index, term: restored.term, confState, membership, ...size };
    await disk.write({
      identity: { raftId, nodeId },
      hardState: { term: restored.term + 1, vote: 0, commit: index },
      snapshot,
      sync: true,
    });
  } finally {
    await disk.close();
  }
  return raftId;
}
