import { AutolockReconciler } from '../access/ca/node/autolock-reconciler.ts';
import { quorumAlertPath } from '../cluster/startup/raft-state.ts';
import { ControllerRunner } from '../controller/runner.ts';
import { QuorumNotifier, type QuorumNotifierComponents } from '../health/alerts/quorum/notifier.ts';
import type { LeaderComponents } from './components.ts';

type Components = LeaderComponents &
  ConstructorParameters<typeof AutolockReconciler>[0] &
  Omit<QuorumNotifierComponents, 'clusterId' | 'statePath'>;

/** The controllers that run on every manager, whether it leads or not. */
export class LocalControllers {
  readonly autolock: AutolockReconciler;
  readonly quorum: QuorumNotifier;
  readonly #runners: readonly ControllerRunner[];

  constructor(components: Components, stateDir: string) {
    const { logger, securityConfig } = components;
    const { identity } = securityConfig;
    const lock = { ...components, logger: logger.child({ module: 'lock' }) };
    const alerts = {
      ...components,
      logger: logger.child({ module: 'alerts' }),
      clusterId: identity.clusterId,
      statePath: quorumAlertPath(stateDir),
    };
    this.autolock = new AutolockReconciler(lock, identity);
    this.quorum = new QuorumNotifier(alerts);
    this.#runners = [
      new ControllerRunner(lock, this.autolock),
      new ControllerRunner(alerts, this.quorum),
    ];
  }

  async start(): Promise<void> {
    await Promise.all(this.#runners.map((runner) => runner.start()));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#runners.map((runner) => runner.stop()));
  }
}
