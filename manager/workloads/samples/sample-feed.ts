import { Listeners } from '../../../common/async/listeners.ts';
import type { Demand } from '../../../proto/gen/swarm/autoscale.ts';
import type { CanaryComparison } from '../../../proto/gen/swarm/canary.ts';
import type { SampleReport } from '../../../proto/gen/swarm/samples.ts';
import type { ControllerComponents } from '../../controller/controller.ts';
import type { ServiceHistory } from './history/service-history.ts';

/** The nodes' samples and the live figures derived from them. In memory, one per leadership. */
export class SampleFeed {
  /** The dispatcher emits validated reports; each consumer aggregates what it needs. */
  readonly reports = new Listeners<[nodeId: string, report: SampleReport]>();
  /** By service ID: the current step of its canary. */
  readonly comparisons = new Map<string, CanaryComparison>();
  /** By service ID: the autoscaler's latest evaluation. */
  readonly demands = new Map<string, readonly Demand[]>();
  /** By service ID: the last hour. */
  readonly histories = new Map<string, ServiceHistory>();
}

export interface SampleComponents extends ControllerComponents {
  readonly samples: SampleFeed;
}
