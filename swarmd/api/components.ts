import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Clock } from '../../common/async/clock.ts';
import type { Pacing } from '../../common/async/time-slices.ts';
import type { Random } from '../../common/base/random.ts';
import type { KeptCopyPort } from '../../common/data/kept-copies.ts';
import type { Logger } from '../../common/log/logger.ts';
import type {
  BackupExecutor,
  KnownVolume,
  StandbyCopier,
  VolumeCopier,
} from '../../manager/index.ts';
import type { PortConfig } from '../../proto/gen/swarm/types.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import type { NodeAudit } from '../audit/cluster-reader.ts';
import type { AuditQuery } from '../audit/query.ts';
import type { FindProxies } from './entry/proxies.ts';
import type { EventHub } from './events/event-hub.ts';
import type { SwarmNodeApi } from './node-api.ts';
import type { PortsInUse } from './ports-in-use.ts';
import type { OpenRecovery } from './recovery.ts';
import type { PeerImages } from './tag-versions.ts';

/** What the routes work on. */
export interface ApiComponents extends Pacing {
  readonly node: SwarmNodeApi;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly random: Random;
  readonly events: EventHub;
  readonly audit?: AuditLog;
  /** Queries the other nodes' audit logs; undefined without the cluster API. */
  readonly readRemoteAudit?: (
    request: FastifyRequest,
    queryFor: (nodeId: string) => AuditQuery,
  ) => Promise<NodeAudit[]> | undefined;
  /** The daemon's own warnings, for `info`. */
  readonly warnings?: () => readonly string[] | Promise<readonly string[]>;
  /** Where this node serves users by its own option, as `tcp://host:port`. */
  readonly userApiHost?: () => string | undefined;
  /** Asks the nodes which of the ports host processes listen on; undefined without the cluster API. */
  readonly findHostListeners?: (
    request: FastifyRequest,
    ports: readonly PortConfig[],
  ) => Promise<PortsInUse> | undefined;
  readonly openRecovery?: OpenRecovery;
  /** Lists a target's backups on this manager. */
  readonly backupExecutor?: BackupExecutor;
  /** Has a home measure its volume before a promotion. */
  readonly standbyCopier?: StandbyCopier;
  readonly keptCopies?: KeptCopyPort | undefined;
  /** Asks both nodes whether they would accept a move, and changes nothing. */
  readonly checkMove?: VolumeCopier['check'];
  /** The names of the volumes whose standby copies this node has. */
  readonly standbyVolumes?: () => Promise<string[]>;
  /** Undefined without the cluster API. */
  readonly peerImages?: (request: FastifyRequest) => PeerImages | undefined;
  readonly entryProxies?: FindProxies;
  /** The volumes of all nodes; undefined without the cluster API. */
  readonly clusterVolumes?: (
    request: FastifyRequest,
  ) => Promise<readonly KnownVolume[]> | undefined;
}

/** Adds one group of routes. */
export type RouteGroup = (app: FastifyInstance, components: ApiComponents) => void;
