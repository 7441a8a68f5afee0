import { isRouted } from '../../../../common/edge/routed-ports.ts';
import { CanaryStatus_Phase as Phase } from '../../../../proto/gen/swarm/canary.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { TaskSpec } from '../../../../proto/gen/swarm/specs.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type Key,
} from '../../../controller/controller.ts';
import { isSameMessage } from '../../../model/same-message.ts';
import { imageOf } from '../../../model/specs/specs.ts';
import { isRunnable, isRunning } from '../../../model/tasks/tasks.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import type { SampleComponents } from '../sample-feed.ts';
import { HISTORY_MS, STEP_MS } from './ring.ts';
import { currentStep, type Release, ServiceHistory } from './service-history.ts';
import { StepTotals } from './step-totals.ts';

/** Fills `SampleFeed.histories`. It never writes to the store, and has no timer while they are empty. */
export class HistoryRecorder implements Controller {
  readonly name = 'metrics-history';
  readonly #components: SampleComponents;
  readonly #histories: Map<string, ServiceHistory>;
  #open: { readonly step: number; readonly totals: StepTotals } | undefined;

  constructor(components: SampleComponents) {
    this.#components = components;
    this.#histories = components.samples.histories;
  }

  initialKeys(tx: ReadTx): Key[] {
    for (const service of tx.all('service')) this.#track(service.id, service);
    return this.#histories.size > 0 ? [CLUSTER] : [];
  }

  keysOf(change: StoreChange): Key[] {
    if (change.kind !== 'service') return [];
    const { object } = change;
    const history = this.#track(object.id, change.type === 'remove' ? undefined : object);
    if (!history) return [];
    const kind = change.type === 'update' && releaseKind(change.old, object);
    if (kind)
      history.mark({
        atMs: this.#components.clock.monotonic(),
        kind,
        image: imageOf(object.spec?.task),
      });
    return this.#open ? [] : [CLUSTER];
  }

  watch(): () => void {
    const { samples, store } = this.#components;
    return samples.reports.add((nodeId, report) =>
      store.view((tx) => this.#open?.totals.add(tx, nodeId, report)),
    );
  }

  async reconcile(_key: Key, { slices, wakeIn }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const [previous, step] = [this.#open, currentStep(clock)];
    if (previous?.step !== step) this.#open = { step, totals: new StepTotals() };
    if (previous && previous.step < step) {
      for (const id of [...this.#histories.keys()]) {
        store.view((tx) => this.#record(tx, id, previous.step, previous.totals));
        if (slices.isUsedUp) await slices.next();
      }
    }
    if (this.#histories.size > 0) wakeIn((step + 1) * STEP_MS - clock.monotonic());
    else this.#open = undefined;
  }

  /** Creates or frees the service's history. */
  #track(id: string, service: Service | undefined): ServiceHistory | undefined {
    if (service && isSampled(service)) {
      if (!this.#histories.has(id)) this.#histories.set(id, new ServiceHistory());
    } else if (!service || !hasRecentFailure(service, this.#components.clock.now())) {
      this.#histories.delete(id);
    }
    return this.#histories.get(id);
  }

  #record(tx: ReadTx, id: string, step: number, totals: StepTotals): void {
    const service = tx.get('service', id);
    const history = this.#track(id, service);
    if (!service || !history) return;
    const running = tx
      .find('task', { serviceId: id })
      .filter((task) => isRunnable(task) && isRunning(task));
    const canaries = running.filter(({ canary }) => canary).length;
    const isCounted = isSampled(service) && isRouted(service.spec?.endpoint);
    history.record(
      step,
      totals.point(id, 'stable', running.length - canaries, isCounted),
      canaries > 0 || totals.has(id, 'canary')
        ? totals.point(id, 'canary', canaries, isCounted)
        : undefined,
    );
  }
}

function isSampled({ spec }: Service): boolean {
  return spec?.canary !== undefined || spec?.autoscale !== undefined;
}

/** The rollback of a failed canary also removes a policy that came with the release. */
function hasRecentFailure({ canaryStatus }: Service, now: number): boolean {
  const { phase, endedAt } = canaryStatus ?? {};
  return phase === Phase.FAILED && Math.abs(now - (endedAt?.getTime() ?? 0)) < HISTORY_MS;
}

function releaseKind(old: Service, { spec, canaryStatus }: Service): Release['kind'] | undefined {
  if (!isSameMessage(TaskSpec, old.spec?.task, spec?.task))
    return isSameMessage(TaskSpec, old.previousSpec?.task, spec?.task) ? 'rollback' : 'update';
  const isPromoted =
    canaryStatus?.phase === Phase.PROMOTED && old.canaryStatus?.phase !== Phase.PROMOTED;
  return isPromoted ? 'promotion' : undefined;
}
