import { join } from 'node:path';
import { systemClock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { systemRandom } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { NetDriver } from '../../netdriver/index.ts';
import type { Engine } from '../../worker/index.ts';
import type { ApiServer } from '../api/index.ts';
import { AuditLog } from '../audit/audit-log.ts';
import type { ClusterApi } from '../cluster-api/index.ts';
import type { Dashboard } from '../dashboard/index.ts';
import type { SwarmNode } from '../membership/swarm-node.ts';
import type { MachineInfo } from '../membership/system-info.ts';
import { EventLoopWatch, Metrics, NodeLoopProbe, processFacts } from '../metrics/index.ts';
import type { DaemonOptions } from '../options/options.ts';
import type { UserPort } from '../user-api/user-port.ts';
import { TurnQueue } from './turn-queue.ts';

/** Filled in during the start. A part that uses a later one looks it up on each use. */
interface DaemonParts {
  netdriver?: NetDriver;
  engine?: Engine;
  node?: SwarmNode;
  /** Both APIs are set only once they serve. */
  api?: ApiServer;
  clusterApi?: ClusterApi | undefined;
  userApi?: UserPort | undefined;
  dashboard?: Dashboard;
  imageCopies?: Startable | undefined;
  metricsListener?: Startable | undefined;
}

/** The state and services that the parts of a daemon share. Only their wiring sees it. */
export class DaemonContext {
  /** A reload replaces these two. */
  options: DaemonOptions;
  machine: MachineInfo | undefined;
  readonly parts: DaemonParts = {};
  readonly audit: AuditLog;
  readonly metrics: Metrics;
  readonly loopWatch: EventLoopWatch;
  readonly #logger: Logger;
  readonly #turns = new TurnQueue({ onTurn: (what) => this.loopWatch.note(what) });

  constructor(logger: Logger, options: DaemonOptions) {
    this.#logger = logger;
    this.options = options;
    this.audit = new AuditLog(
      { ...this.base('audit'), hostname: () => this.machine?.hostname ?? '' },
      join(options.stateDir, 'audit'),
    );
    this.metrics = new Metrics({
      clock: systemClock,
      manager: () => this.parts.node?.manager,
      proxy: () => this.parts.node?.netdriver.proxy,
      process: processFacts,
      certificateExpiry: () => this.parts.node?.certificateExpiry,
      usage: () => this.parts.engine?.usage(),
    });
    this.loopWatch = new EventLoopWatch({
      ...this.base('event-loop'),
      probe: new NodeLoopProbe(),
      onPeriod: (period, reading) => this.metrics.loopPeriod(period, reading),
    });
  }

  /** The components that every part gets, with a logger for `module`. */
  base(module: string) {
    const logger = this.#logger.child({ module });
    return { clock: systemClock, random: systemRandom, yieldTurn: this.#turns.next, logger };
  }
}
