import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { findByName } from '../../../manager/admission/stack/specs.ts';
import { findStack, isUnderWay } from '../../../manager/model/specs/stack-content.ts';
import type { ControlApi } from '../../../manager/server/operations.ts';
import { stackState } from '../../../manager/stacks/revisions.ts';
import type { DeployStackRequest } from '../../../proto/gen/swarm/control.ts';
import { deployOf, service } from '../../unit/manager/stacks/models.ts';
import { StackOracle } from '../checks/stack-oracle.ts';
import type { World } from '../world/world.ts';
import type { ManagerLife } from './manager-life.ts';
import type { SimCluster } from './sim-cluster.ts';

const PAUSE_MS = [400, 1_600] as const;
/** The chance of a request while a rollout is under way. */
const INTERRUPT = 0.08;
/** A stack makes a run about a fifth more expensive. */
const SHARE_OF_SEEDS = 0.65;
const OPTIONS = { dryRun: false, timeoutSeconds: 8 };
const KINDS = ['stackPart', 'service', 'network', 'secret'] as const;

/** A user who deploys, rolls back and removes one small stack. Also ends the containers of its migration. */
export class StackClients {
  readonly #world: World;
  readonly #cluster: SimCluster;
  readonly #random: Random;
  #deploys = 0;
  #isStopped = false;

  constructor(components: { readonly world: World; readonly cluster: SimCluster }) {
    this.#world = components.world;
    this.#cluster = components.cluster;
    this.#random = this.#world.random();
  }

  start(): void {
    if (this.#random.float() >= SHARE_OF_SEEDS) return;
    const oracle = new StackOracle();
    this.#cluster.storeOracle.onCommit((tx, changes) => oracle.check(tx, changes));
    this.#actLater();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Removes the stack once its rollout has ended by itself. Returns what is left of it; '' if nothing. */
  windUp(life: ManagerLife): string {
    this.#endMigration(life);
    const stack = life.store.view((tx) => findStack(tx, 'app'));
    if (stack && isUnderWay(stack)) return `the stack is still ${stackState(stack)}`;
    const left = life.store.view((tx) =>
      KINDS.filter((kind) => tx.find(kind, { stack: 'app' }).length > 0),
    );
    if (!stack && left.length === 0) return '';
    this.#perform(life, 'stack rm', (control) => control.removeStack({ name: 'app' }));
    return `the stack still has: ${left.join(', ')}`;
  }

  #actLater(): void {
    this.#world.schedule(randomInt(this.#random, ...PAUSE_MS), () => {
      if (this.#isStopped) return;
      this.#act();
      this.#actLater();
    });
  }

  #act(): void {
    const ready = this.#cluster.managers.filter(({ life }) => life?.ready);
    const life = ready[randomInt(this.#random, 0, ready.length - 1)]?.life;
    if (!life) return;
    this.#endMigration(life);
    const stack = life.store.view((tx) => findStack(tx, 'app'));
    if (isUnderWay(stack) && this.#random.float() > INTERRUPT) return;
    const dice = stack ? this.#random.float() : 1;
    if (dice < 0.15) {
      this.#perform(life, 'stack rm', (control) => control.removeStack({ name: 'app' }));
    } else if (dice < 0.4) {
      const revision = stack?.revisions[0]?.number;
      this.#perform(life, 'stack rollback', (control) =>
        control.rollbackStack({ name: 'app', options: OPTIONS, revision }),
      );
    } else {
      const request = this.#nextDeploy();
      this.#perform(life, `stack deploy v${this.#deploys}`, (control) =>
        control.deployStack(request),
      );
    }
  }

  #nextDeploy(): DeployStackRequest {
    const tag = `v${++this.#deploys}`;
    const spec = { update: { monitor: { nanos: 5e8 } } };
    const services = [
      service('db', { image: `db:${tag}`, spec }),
      service('web', {
        image: `web:${tag}`,
        spec,
        secret: 'app_password',
        needs: { db: 'healthy' },
        preStart: [`migrate:${tag}`],
      }),
    ];
    const [force, rollbackOnFailure] = [this.#random.float() < 0.5, this.#random.float() < 0.5];
    return deployOf(services, {
      options: OPTIONS,
      password: `${this.#deploys % 2}`,
      force,
      rollbackOnFailure,
    });
  }

  #endMigration({ store }: ManagerLife): void {
    const job = store.view((tx) => findByName(tx, 'service', 'app_web-pre-start-1'));
    const exitCode = this.#random.float() < 0.15 ? 1 : 0;
    if (job) for (const { engine } of this.#cluster.workers) engine.exitAllOf(job.id, exitCode);
  }

  #perform(life: ManagerLife, what: string, act: (control: ControlApi) => Promise<unknown>): void {
    const log = (outcome: string) =>
      this.#world.log('user', 'control', `${what} at ${life.host.name}: ${outcome}`);
    act(life.manager!.control).then(
      () => log('ok'),
      (error) => {
        log(errorMessage(error));
        if (!(error instanceof SwarmError) && life.consensus) this.#world.fail(error);
      },
    );
  }
}
