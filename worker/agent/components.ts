import type { Clock } from '../../common/async/clock.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { EntryProxy, NetDriverApi } from '../../netdriver/index.ts';
import type { HeartbeatRequest } from '../../proto/gen/swarm/dispatcher.ts';
import type { NodeDescription, Peer } from '../../proto/gen/swarm/types.ts';
import type { EngineApi } from '../engine/types.ts';
import type { SampleSources } from './samples/sources.ts';
import type { Dial } from './session/connection.ts';
import type { LeaderlessNetwork } from './tasks/leaderless.ts';
import type { TaskDb } from './tasks/task-db.ts';

export interface AgentComponents {
  readonly engine: EngineApi;
  readonly netdriver: Pick<
    NetDriverApi,
    | 'enableService'
    | 'listeners'
    | 'partialPort'
    | 'openRequests'
    | 'hasPeers'
    | 'setBackup'
    | 'disableService'
    | 'setStackNames'
    | 'setSoleReplicas'
    | 'renewGrant'
    | 'readGrantsFrom'
    | 'setDataPathPort'
  > & {
    readonly proxy: Pick<
      EntryProxy,
      'setRoutes' | 'error' | 'refusedRoutes' | 'failingRoutes' | 'onFailingRoutes'
    >;
  };
  readonly sampleSources?: SampleSources;
  /** Absent for an agent without a data plane. */
  readonly leaderless?: LeaderlessNetwork;
  readonly dial: Dial;
  /** Closed by the agent when it stops. */
  readonly db: TaskDb;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface AgentInit {
  readonly nodeId: string;
  readonly description: NodeDescription;
  /** The session that this daemon had before its address changed. */
  readonly sessionId?: string | undefined;
  /** Managers known from the last run, or from joining. */
  readonly peers: readonly Peer[];
  /** The manager of this node, while it has one: it is asked first. */
  readonly localManager?: () => string | undefined;
  /** Whether the host takes no new connections: the managers hear it with each heartbeat. */
  readonly isConntrackFull?: () => boolean;
  /** IDs of nodes that do not answer over the overlay; sent with each heartbeat. */
  readonly unreachablePeers?: () => string[];
  /** The state of the host's disk, manager and paths; sent with each heartbeat. */
  readonly hostCondition?: () => Partial<
    Pick<
      HeartbeatRequest,
      | 'diskUsedPercent'
      | 'diskFault'
      | 'raftFailure'
      | 'mtuBlackHoles'
      | 'dataPathReport'
      | 'vxlanSenders'
    >
  >;
  /** Why the managers will not hear of this node; undefined once they do again. */
  readonly onRefused?: (reason: string | undefined) => void;
  /** A session ended, or could not be opened. */
  readonly onSessionFailed?: () => void;
  /** The managers changed: to be kept for the next start. */
  readonly onPeers?: (peers: readonly Peer[]) => void;
}
