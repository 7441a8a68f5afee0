import type { Pacing } from '../../common/async/time-slices.ts';
import type { Random } from '../../common/base/random.ts';
import type { KeptCopyPort } from '../../common/data/kept-copies.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { ManagerSecurity } from '../access/ca/index.ts';
import type { BackupExecutor, ClusterArchiver } from '../data/backups/executor.ts';
import type { VolumeCopier } from '../data/operations/sources/move/copier.ts';
import type { StandbyCopier } from '../data/standby/copier.ts';
import type { CertificatePorts } from '../edge/certificates/controller.ts';
import type { PostWebhook } from '../health/alerts/delivery/post-webhook.ts';
import type { GossipOpinion } from '../nodes/dispatcher/liveness/liveness.ts';
import type { SendProbe } from '../workloads/response-checks/probe.ts';

/** What the leader needs from the daemon. */
export interface LeaderComponents extends Pacing, CertificatePorts, DataPorts {
  readonly random: Random;
  readonly logger: Logger;
  readonly securityConfig: ManagerSecurity;
  /** What this node's gossip says of the others' life: the dispatcher then waits less for the dead. */
  readonly gossip?: GossipOpinion;
  /** Whether the machine at host:port is up, even if nothing listens there; asked by TCP. */
  readonly isHostUp?: ((address: string) => Promise<boolean>) | undefined;
  /** Sends a notification; by default over HTTP. */
  readonly postWebhook?: PostWebhook | undefined;
  /** Sends a request to a routed task over the ingress network. */
  readonly sendProbe?: SendProbe | undefined;
  /** Multiplies the hold-down times of alerts, which are longer than a simulated run. */
  readonly alertTimeScale?: number | undefined;
}

/** Absent on a node that cannot call other nodes: the jobs that need them fail while it leads. */
export interface DataPorts {
  readonly volumeCopier?: VolumeCopier | undefined;
  readonly standbyCopier?: StandbyCopier | undefined;
  readonly keptCopies?: KeptCopyPort | undefined;
  readonly backupExecutor?: BackupExecutor | undefined;
  readonly clusterArchiver?: ClusterArchiver | undefined;
}
