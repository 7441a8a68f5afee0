import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { withReplicas } from '../../../manager/model/services/autoscale.ts';
import { activeCanary } from '../../../manager/model/services/canary.ts';
import type { ControlApi } from '../../../manager/server/operations.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import { CanaryStatus_Phase as Phase } from '../../../proto/gen/swarm/canary.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  NodeSpec_Availability as Availability,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { deployOf, service as stackService } from '../../unit/manager/stacks/models.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import {
  type App,
  type Behavior,
  behaviorOf,
  countOf,
  imageOf,
  isInStack,
  modelOf,
  serviceOf,
  UPDATE,
} from './apps.ts';
import type { CanaryOracle } from './canary-oracle.ts';

const BEHAVIORS: readonly Behavior[] = ['good', 'good', 'good', 'failing', 'slow', 'crashing'];
/** In the middle of a replica's range, so that noise alone changes no count. The last exceeds max. */
export const RATES = [75, 125, 175, 400];
/** The chance that a user acts on a service in mid-canary. */
const INTERRUPT = 0.3;
const STACK_OPTIONS = { dryRun: false, timeoutSeconds: 60 };

export function pick<T>(random: Random, items: readonly T[]): T {
  return items[randomInt(random, 0, items.length - 1)]!;
}

/** Users who release, promote, roll back and drain, while the load changes. */
export class Users {
  readonly #cluster: SimCluster;
  readonly #oracle: CanaryOracle;
  readonly #random: Random;
  #releases = 0;
  operations = 0;

  constructor(cluster: SimCluster, oracle: CanaryOracle) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#random = cluster.world.random();
  }

  act(app: App): void {
    const random = this.#random;
    const service = this.#view((tx) => serviceOf(tx, app));
    const release = () => this.release(app, pick(random, BEHAVIORS));
    const changeLoad = () =>
      this.setLoad(app, app.min === 0 && app.rps > 0 ? 0 : pick(random, RATES));
    const drain = () =>
      this.setAvailability(pick(random, [Availability.DRAIN, Availability.ACTIVE]));
    const actions: (() => unknown)[] = [changeLoad, drain, () => {}];
    if (service && (!activeCanary(service) || random.float() < INTERRUPT))
      actions.push(
        release,
        release,
        release,
        () => this.#rollBack(app, service),
        () => this.promote(app),
      );
    pick(random, actions)();
  }

  setLoad(app: App, rps: number): void {
    app.rps = rps;
    this.#cluster.world.log('user', 'load', `${app.name} ${rps} requests/s`);
  }

  release(app: App, behavior: Behavior): void {
    const tag = `v${++this.#releases}`;
    const image = `${behavior}:${tag}`;
    const model = modelOf(app, image);
    const service = this.#view((tx) => serviceOf(tx, app));
    this.#perform(`release ${app.name} ${image}`, (control) => {
      if (isInStack(app)) {
        const db = stackService('db', {
          image: `db:${tag}`,
          spec: { update: UPDATE, rollback: UPDATE },
        });

        return control.deployStack(deployOf([db, model], { options: STACK_OPTIONS, force: true }));
      }
      if (!service) return control.createService({ spec: model.spec });
      return update(control, service, withReplicas(model.spec!, countOf(service)), Rollback.NONE);
    });
  }

  /** Does what a release may wait for: a promotion, or the fix of a bad version that got through. */
  finishRelease(app: App): void {
    const service = this.#view((tx) => serviceOf(tx, app));
    const canary = service && activeCanary(service);
    if (!service || (canary && canary.phase !== Phase.AWAITING_PROMOTION)) return;
    if (behaviorOf(imageOf(service.spec?.task)) === 'good') this.promote(app);
    else this.release(app, 'good');
  }

  /** Users promote only good releases. */
  promote(app: App): void {
    const service = this.#view((tx) => serviceOf(tx, app));
    const canary = service && activeCanary(service);
    if (!canary || behaviorOf(imageOf(service.spec?.task)) !== 'good') return;
    this.#oracle.promotions.add(canary.id);
    this.#perform(`promote ${app.name}`, (control) =>
      control.promoteService({ serviceId: service.id }),
    );
  }

  /** Of the first worker only, so that tasks always have a place. */
  setAvailability(availability: Availability): void {
    const node = this.#view((tx) => tx.get('node', 'n1'));
    if (!node?.spec || node.spec.availability === availability) return;
    const request = {
      nodeId: node.id,
      version: node.meta?.version,
      spec: { ...node.spec, availability },
    };
    this.#perform(`${node.id} ${Availability[availability]}`, (control) =>
      control.updateNode(request),
    );
  }

  #rollBack(app: App, service: Service): void {
    if (isInStack(app) && this.#random.float() < 0.5) {
      this.#perform('stack rollback', (control) =>
        control.rollbackStack({ name: 'app', options: STACK_OPTIONS }),
      );
    } else {
      this.#perform(`rollback ${app.name}`, (control) =>
        update(control, service, service.spec, Rollback.PREVIOUS),
      );
    }
  }

  #view<T>(read: (tx: ReadTx) => T): T | undefined {
    return this.#cluster.leader()?.life?.store.view(read);
  }

  #perform(what: string, act: (control: ControlApi) => Promise<unknown>): void {
    const { world } = this.#cluster;
    const life = this.#cluster.leader()?.life;
    if (!life?.ready || life.process.frozen) return;
    act(life.manager!.control).then(
      () => {
        this.operations++;
        world.log('user', 'control', `${what}: ok`);
      },
      (error) => {
        world.log('user', 'control', `${what}: ${errorMessage(error)}`);
        if (!(error instanceof SwarmError) && life.consensus) world.fail(error);
      },
    );
  }
}

function update(
  control: ControlApi,
  { id, meta }: Service,
  spec: ServiceSpec | undefined,
  rollback: Rollback,
) {
  return control.updateService({ serviceId: id, version: meta?.version, spec, rollback });
}
