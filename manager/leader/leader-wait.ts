import type { Clock } from '../../common/async/clock.ts';
import { deadline } from '../../common/async/deadline.ts';
import { type Consensus, noLeader } from '../consensus/index.ts';

export type LeaderView = Pick<
  Consensus,
  'isLeader' | 'leader' | 'nextLeaderMs' | 'members' | 'onLeadership' | 'onMembers'
>;

export interface LeaderWaitComponents {
  readonly clock: Clock;
  readonly consensus: LeaderView;
}

/**
 * `waitForLeader` for an operation: in the middle of an election it waits, and when there has been no
 * leader for longer than that takes, it rejects at once.
 */
export async function waitForNextLeader(
  components: LeaderWaitComponents,
  signal: AbortSignal,
): Promise<void> {
  const { consensus } = components;
  if (hasLeader(consensus)) return;
  const { nextLeaderMs } = consensus;
  if (nextLeaderMs <= 0) throw noLeader(consensus.members());
  await waitForLeader(components, nextLeaderMs, signal);
}

/**
 * Resolves once there is a leader to write to: this manager, ready to lead, or another one. Rejects
 * with SWM_NO_LEADER after `timeoutMs`, with the reason of `signal` when that comes first.
 */
export async function waitForLeader(
  { clock, consensus }: LeaderWaitComponents,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  if (hasLeader(consensus)) return;
  const limit = deadline(clock, timeoutMs, signal);
  try {
    while (!hasLeader(consensus)) {
      if (signal.aborted) throw signal.reason;
      if (limit.isOver) throw noLeader(consensus.members());
      await nextChange(consensus, limit.signal);
    }
  } finally {
    limit.cancel();
  }
}

function hasLeader(consensus: LeaderView): boolean {
  if (consensus.isLeader) return true;
  const leader = consensus.leader();
  return leader !== undefined && !leader.self;
}

function nextChange(consensus: LeaderView, limit: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      for (const unsubscribe of subscriptions) unsubscribe();
      limit.removeEventListener('abort', done);
      resolve();
    };
    const subscriptions = [consensus.onMembers(done), consensus.onLeadership(done)];
    limit.addEventListener('abort', done, { once: true });
    if (limit.aborted) done();
  });
}
