import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import type { AutoscalePolicy, Demand, ScaleLimit } from '../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import type { ReadTx } from '../../store/types.ts';
import { type Ceiling, ceilingOf, mayScaleDown, type Obstacle } from './bounds.ts';
import { Recommender } from './recommender.ts';
import { type Replicas, surveyReplicas } from './replicas.ts';
import { ServiceLoad } from './service-load.ts';
import type { ScaleWrite } from './write.ts';

/** How long an obstacle lasts before it is stored. */
const LIMIT_SET_MS = 10_000;
/** How long it is absent before it is cleared, so that a load at the limit causes no writes. */
const LIMIT_CLEAR_MS = 60_000;
/** A stack's use takes a pass over all services, so a ceiling that was reached is cached. */
const CEILING_TTL_MS = 5 * SAMPLE_PERIOD_MS;

/** The leader's memory of one autoscaled service. Times are monotonic. */
export class ServiceScaler {
  readonly load = new ServiceLoad();
  #recommender: Recommender | undefined;
  #survey: { readonly replicas: Replicas; readonly mayScaleDown: boolean } | undefined;
  #reached: { readonly ceiling: Ceiling; readonly at: number } | undefined;
  #limitedSince: number | undefined;
  #unlimitedSince: number | undefined;

  get demands(): readonly Demand[] {
    return this.#recommender?.demands ?? [];
  }

  /** The service, one of its tasks, a node or a stack has changed. */
  invalidate(): void {
    this.#survey = undefined;
  }

  /** After a new spec, a sleep or a wake-up: the past says nothing about what is needed now. */
  reset(): void {
    this.#recommender = undefined;
    this.#reached = undefined;
  }

  /** Once per sample period while the service is awake. Undefined if there is nothing to store. */
  evaluate(
    tx: ReadTx,
    service: Service,
    coversTraffic: boolean,
    now: number,
  ): ScaleWrite | undefined {
    const replicas = replicasOf(service.spec) ?? 0;
    this.#survey ??= {
      replicas: surveyReplicas(tx, service),
      mayScaleDown: mayScaleDown(tx, service),
    };
    const observation = this.load.observe(this.#survey.replicas, coversTraffic, now);
    this.#recommender ??= new Recommender(service.spec?.autoscale as AutoscalePolicy);
    const situation = { now, replicas, mayScaleDown: this.#survey.mayScaleDown };
    const wanted = this.#recommender.next(observation, situation);
    const { unschedulable: message } = observation;
    const grows = wanted !== undefined && wanted.replicas > replicas;
    // More tasks would only wait with the one that has no node.
    const ceiling: Ceiling | undefined = message
      ? { replicas, cause: 'unschedulable', message }
      : this.#ceiling(tx, service, grows ? wanted.replicas : replicas, now);
    const stored = service.autoscaleStatus?.limit;
    const limit = this.#limit(stored, ceiling, now);
    if (wanted && !(grows && ceiling?.replicas === replicas))
      return { service, wanted, limit: grows && ceiling ? limit : undefined };
    return limit === stored ? undefined : { service, limit };
  }

  #ceiling(tx: ReadTx, service: Service, wanted: number, now: number): Ceiling | undefined {
    const replicas = replicasOf(service.spec);
    if (wanted === replicas) return undefined;
    const reached = this.#reached;
    if (reached && reached.ceiling.replicas === replicas && now - reached.at < CEILING_TTL_MS)
      return reached.ceiling;
    const ceiling = ceilingOf(tx, service, wanted);
    this.#reached = ceiling && { ceiling, at: now };
    return ceiling;
  }

  /** Returns `stored` itself while that is to stay. */
  #limit(stored: ScaleLimit | undefined, obstacle: Obstacle | undefined, now: number) {
    this.#limitedSince = obstacle && (this.#limitedSince ?? now);
    this.#unlimitedSince = obstacle ? undefined : (this.#unlimitedSince ?? now);
    const lastedMs = now - (this.#limitedSince ?? this.#unlimitedSince ?? now);
    if (obstacle)
      return obstacle.cause !== stored?.cause && lastedMs >= LIMIT_SET_MS ? obstacle : stored;
    const clearMs = stored?.cause === 'unschedulable' ? LIMIT_SET_MS : LIMIT_CLEAR_MS;
    return lastedMs >= clearMs ? undefined : stored;
  }
}
