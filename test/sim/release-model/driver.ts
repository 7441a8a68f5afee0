import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import { routesOf } from '../../../manager/model/routes/hosts.ts';
import { withReplicas } from '../../../manager/model/services/autoscale.ts';
import { withForcedUpdate } from '../../../manager/model/services/dirty.ts';
import { isUnderWay } from '../../../manager/model/specs/stack-content.ts';
import {
  UpdateServiceRequest_Rollback as Rollback,
  StackOptions,
  type UpdateServiceRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { deployOf } from '../../unit/manager/stacks/models.ts';
import type { ControlPlane } from '../control-plane.ts';
import { findService } from './observe.ts';
import {
  ACTIONS,
  fileOf,
  IDLE_MS,
  releaseOf,
  successorOf,
  withLabels,
  withRelease,
} from './specs.ts';
import type { Image, Operation, Setup, Write } from './steps.ts';
import type { Visitors } from './visitors.ts';

const OPTIONS = StackOptions.fromPartial({ timeoutSeconds: 100 });

/** Performs operations as a client would. */
export class Driver {
  readonly #plane: ControlPlane;
  readonly #visitors: Visitors;
  /** The user keeps the stack file in step with the commands. */
  #setup: Setup;

  constructor(plane: ControlPlane, visitors: Visitors, setup: Setup) {
    this.#plane = plane;
    this.#visitors = visitors;
    this.#setup = setup;
  }

  /** Rejects with a `SwarmError` if the manager refuses. */
  async perform(operation: Operation): Promise<unknown> {
    const plane = this.#plane;
    const spec = this.#service.spec!;
    switch (operation.kind) {
      case 'update':
      case 'deploy':
        return this.#write(operation);
      case 'rollback':
        return this.#update({
          rollback: Rollback.PREVIOUS,
          restoresRelease: operation.restoresRelease,
        });
      case 'stack-rollback':
        return plane.during(
          plane.control.rollbackStack({
            name: 'app',
            options: OPTIONS,
            revision: operation.revision,
          }),
        );
      case 'scale':
        this.#setup = { ...this.#setup, replicas: operation.replicas };
        return this.#update({ spec: this.#labelled(withReplicas(spec, operation.replicas)) });
      case 'failure-action': {
        this.#setup = { ...this.#setup, failureAction: operation.action };
        const update = { ...spec.update!, failureAction: ACTIONS[operation.action] };
        return this.#update({ spec: this.#labelled({ ...spec, update }) });
      }
      case 'label':
        return this.#update({ spec: this.#labelled(spec) });
      case 'handover':
        return this.#handOver(operation.image);
      case 'sleep':
      case 'wake':
        this.#visitors.isIdle = operation.kind === 'sleep';
        return plane.run(this.#visitors.isIdle ? IDLE_MS + 3 * SAMPLE_PERIOD_MS : SAMPLE_PERIOD_MS);
      case 'reap':
        return this.#dropTaskHistory();
      case 'failover':
        return plane.newLeader();
      default:
        return plane.control[`${operation.kind}Service`]({ serviceId: this.#service.id });
    }
  }

  get #service(): Service {
    return this.#plane.store.view((tx) => findService(tx, 'web')!);
  }

  /** A setting that changed nothing would be a retry. */
  #labelled(spec: ServiceSpec): ServiceSpec {
    return withLabels(spec, { edited: `${this.#plane.clock.now()}` });
  }

  #write(write: Write): Promise<unknown> {
    const stored = this.#service.spec!;
    const release = { ...releaseOf(stored), ...write };
    const hosts = routesOf(stored).map(({ host }) => host);
    const skipsResponseCheck = write.skipsCheck || undefined;
    if (write.kind === 'update') {
      const spec = withRelease(write.forces ? withForcedUpdate(stored) : stored, release, hosts);
      return this.#update({ spec, skipsResponseCheck });
    }
    const request = deployOf([fileOf(this.#setup, release, hosts)], {
      skipsResponseCheck,
      options: OPTIONS,
      rollbackOnFailure: write.rollsBackOnFailure,
      force: this.#plane.store.view((tx) => isUnderWay([...tx.all('stack')][0])),
    });
    return this.#plane.during(this.#plane.control.deployStack(request));
  }

  #update(fields: Partial<UpdateServiceRequest>): Promise<unknown> {
    const { id: serviceId, meta, spec } = this.#service;
    return this.#plane.control.updateService({
      serviceId,
      version: meta?.version,
      spec,
      rollback: Rollback.NONE,
      ...fields,
    });
  }

  #handOver(image: Image): Promise<unknown> {
    return this.#plane.control.createService({ spec: successorOf(image), takesRoutes: true });
  }

  #dropTaskHistory(): Promise<unknown> {
    return this.#plane.store.update((tx) => {
      const cluster = tx.get('cluster', 'cluster')!;
      const orchestration = { ...cluster.spec!.orchestration, taskHistoryRetentionLimit: 0 };
      tx.update('cluster', { ...cluster, spec: { ...cluster.spec!, orchestration } });
    });
  }
}
