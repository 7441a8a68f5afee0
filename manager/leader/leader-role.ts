import type { Startable } from '../../common/async/startable.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { CertificateAuthority, type ExternalCaComponents } from '../access/ca/index.ts';
import { type ClusterSetup, setUpCluster } from '../cluster/settings/setup.ts';
import type { Consensus } from '../consensus/index.ts';
import { ControllerRunner, type ControllerStats } from '../controller/runner.ts';
import { rotateGrantKeys } from '../nodes/dispatcher/assignments/grant-keys.ts';
import { Dispatcher } from '../nodes/dispatcher/dispatcher.ts';
import { isHostUp } from '../nodes/dispatcher/host-probe.ts';
import { LogBroker } from '../workloads/logbroker/log-broker.ts';
import { SampleFeed } from '../workloads/samples/sample-feed.ts';
import { Scheduler } from '../workloads/scheduler/scheduler.ts';
import type { LeaderComponents } from './components.ts';
import { type AllControllerComponents, CONTROLLERS } from './controllers.ts';

export type LeaderRoleComponents = Omit<AllControllerComponents, 'samples'> &
  LeaderComponents & {
    readonly consensus: Consensus;
    /** How CAs outside of the swarm are asked to sign. */
    readonly external: ExternalCaComponents;
  };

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
  readonly samples = new SampleFeed();
  readonly #components: LeaderRoleComponents;
  readonly #init: LeaderRoleInit;
  readonly #runners: readonly ControllerRunner[];
  readonly #parts: readonly [name: string, part: Startable][];
  readonly #started: [name: string, part: Startable][] = [];

  constructor(components: LeaderRoleComponents, init: LeaderRoleInit) {
    this.#components = components;
    this.#init = init;
    const { clusterId, nodeId } = components.securityConfig.identity;
    const named = (module: string) => ({
      ...components,
      samples: this.samples,
      logger: components.logger.child({ module }),
    });
    this.authority = new CertificateAuthority(named('ca'), { clusterId });
    const { consensus: membership } = components;
    const edge = { isHostUp: components.isHostUp ?? isHostUp };
    this.dispatcher = new Dispatcher({ ...named('dispatcher'), ...edge, membership }, { nodeId });
    this.logBroker = new LogBroker(named('logs'));
    this.#runners = CONTROLLERS.map(([Controller, module]) => {
      const own = { ...named(module), loadBarrier: this.dispatcher.loadBarrier };
      return new ControllerRunner(own, new Controller(own));
    });
    this.#parts = [
      ['dispatcher', this.dispatcher],
      ['log-broker', this.logBroker],
      ...this.#runners.map((runner): [string, Startable] => [runner.name, runner]),
      ['scheduler', new Scheduler(named('scheduler'))],
    ];
  }

  controllerStats(): ControllerStats[] {
    return this.#runners.map((runner) => runner.stats());
  }

  /** Rejects, with nothing left running, when leadership ends before all of it runs. */
  async start(): Promise<void> {
    const { store, yieldTurn = nextTurn } = this.#components;
    const setup = { ...this.#components, ...this.#init };
    await store.update((tx) => setUpCluster(tx, setup));
    // Before the dispatcher, which signs the first grants with these keys.
    await store.update((tx) => rotateGrantKeys(tx, this.#components));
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
