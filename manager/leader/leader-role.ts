import type { Startable } from '../../common/async/startable.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';
import { errorMessage } from '../../common/errors.ts';
import { AlertEvaluator } from '../alerts/alert-evaluator.ts';
import { WebhookNotifier } from '../alerts/webhook-notifier.ts';
import { Allocator } from '../allocator/allocator.ts';
import { ConflictLog } from '../allocator/conflict-log.ts';
import {
  CertificateAuthority,
  type ExternalCaComponents,
  JoinReaper,
  RootRotator,
} from '../ca/index.ts';
import { LimitLog } from '../cluster/limit-log.ts';
import { type ClusterSetup, setUpCluster } from '../cluster/setup.ts';
import type { Consensus } from '../consensus/index.ts';
import { CronScheduler } from '../cron/controller.ts';
import { Dispatcher } from '../dispatcher/dispatcher.ts';
import { GrantKeyRotator } from '../dispatcher/grant-keys.ts';
import { isHostUp } from '../dispatcher/host-probe.ts';
import { LogBroker } from '../logbroker/log-broker.ts';
import { AutoRebalancer } from '../maintenance/auto-rebalancer.ts';
import { Drainer } from '../maintenance/drainer.ts';
import { ManagerStatusWriter } from '../nodes/manager-status.ts';
import { RoleManager } from '../nodes/role-manager.ts';
import { ConstraintEnforcer } from '../orchestrator/constraint-enforcer.ts';
import { Orchestrator } from '../orchestrator/orchestrator.ts';
import { TaskReaper } from '../orchestrator/task-reaper.ts';
import { Scheduler } from '../scheduler/scheduler.ts';
import type { ControlApi } from '../server/operations.ts';
import { StackReconciler } from '../stacks/controller.ts';
import type { Store } from '../store/types.ts';
import { ClaimKeeper } from '../volumes/claim-keeper.ts';
import { holdExpiry } from '../volumes/holds/expiry.ts';
import { VolumeMover } from '../volumes/moves/mover.ts';
import type { LeaderComponents } from './components.ts';

export interface LeaderRoleComponents extends LeaderComponents {
  readonly store: Store;
  readonly consensus: Consensus;
  /** How CAs outside of the swarm are asked to sign. */
  readonly external: ExternalCaComponents;
  /** The operations of users, here at the leader. */
  readonly control: Pick<ControlApi, 'removeNode' | 'rebalanceServices'>;
}

export interface LeaderRoleInit {
  readonly bootstrap: ClusterSetup['bootstrap'];
}

/**
 * What a manager does while it leads: everything that writes to the store by itself. One life per
 * leadership; the parts do not know each other and meet in the store only.
 */
export class LeaderRole implements Startable {
  readonly dispatcher: Dispatcher;
  readonly authority: CertificateAuthority;
  readonly logBroker: LogBroker;
  readonly #components: LeaderRoleComponents;
  readonly #init: LeaderRoleInit;
  readonly #parts: readonly [name: string, part: Startable][];
  readonly #started: [name: string, part: Startable][] = [];

  constructor(components: LeaderRoleComponents, init: LeaderRoleInit) {
    this.#components = components;
    this.#init = init;
    const { clusterId, nodeId } = components.securityConfig.identity;
    const named = (module: string) => ({
      ...components,
      logger: components.logger.child({ module }),
    });
    this.authority = new CertificateAuthority(named('ca'), { clusterId });
    const { consensus: membership, control } = components;
    const edge = { isHostUp: components.isHostUp ?? isHostUp };
    this.dispatcher = new Dispatcher({ ...named('dispatcher'), ...edge, membership }, { nodeId });
    this.logBroker = new LogBroker(named('logs'));
    this.#parts = [
      // First: the first tasks and nodes get their grants with these keys.
      ['grant-keys', new GrantKeyRotator(named('dispatcher'), { clusterId })],
      ['dispatcher', this.dispatcher],
      ['log-broker', this.logBroker],
      ['allocator', new Allocator(named('allocator'))],
      ['conflict-log', new ConflictLog(named('allocator'))],
      ['limit-log', new LimitLog(named('limits'))],
      ['claim-keeper', new ClaimKeeper(named('volumes'))],
      ['orchestrator', new Orchestrator(named('orchestrator'))],
      ['cron', new CronScheduler(named('cron'))],
      ['constraint-enforcer', new ConstraintEnforcer(named('constraints'))],
      ['task-reaper', new TaskReaper(named('reaper'))],
      ['scheduler', new Scheduler(named('scheduler'))],
      ['volume-mover', new VolumeMover(named('volumes'))],
      ['hold-expiry', holdExpiry(named('volumes'))],
      ['manager-status', new ManagerStatusWriter(named('managers'))],
      ['drainer', new Drainer(named('drain'))],
      ['auto-rebalancer', new AutoRebalancer(named('rebalance'))],
      ['stacks', new StackReconciler(named('stacks'))],
      ['roles', new RoleManager(named('roles'))],
      ['root-rotator', new RootRotator(named('ca'), { clusterId })],
      ['alerts', new AlertEvaluator(named('alerts'))],
      ['webhooks', new WebhookNotifier(named('alerts'), { clusterId })],
      [
        'join-reaper',
        new JoinReaper({
          ...named('ca'),
          members: () => membership.members(),
          removeNode: (id) => control.removeNode({ nodeId: id, force: false }),
        }),
      ],
    ];
  }

  /** Rejects, with nothing left running, when leadership ends before all of it runs. */
  async start(): Promise<void> {
    const { store, yieldTurn = nextTurn } = this.#components;
    const setup = { ...this.#components, ...this.#init };
    await store.update((tx) => setUpCluster(tx, setup));
    try {
      for (const [name, part] of this.#parts) {
        // Most of them begin with a look at everything, for which a turn each is enough.
        await yieldTurn(`leader: ${name}`);
        this.#started.push([name, part]);
        await part.start();
      }
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Stops all of it, the last one first, whatever one of them may say. */
  async stop(): Promise<void> {
    for (const [name, part] of this.#started.splice(0).reverse()) {
      try {
        await part.stop();
      } catch (error) {
        const details = { part: name, err: errorMessage(error) };
        this.#components.logger.error(details, 'a leader component did not stop cleanly');
      }
    }
  }
}
