import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import { routesOfHost } from '../../../manager/model/routes/hosts.ts';
import { targetOfTask } from '../../../manager/model/routes/task-targets.ts';
import { trafficSplitOf } from '../../../manager/model/services/canary.ts';
import { isRunnable, isRunning } from '../../../manager/model/tasks/tasks.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import { SampleReport } from '../../../proto/gen/swarm/samples.ts';
import type { ControlPlane } from '../control-plane.ts';
import type { Apps } from './apps.ts';
import { HOST } from './specs.ts';

const REQUESTS_PER_TASK = 30;

/** The entry nodes' reports. Visitors ask for `/api`; without them, one open connection keeps the service awake. */
export class Visitors {
  isIdle = false;
  readonly #plane: ControlPlane;
  readonly #apps: Apps;
  readonly #hasRequests: boolean;

  constructor(plane: ControlPlane, apps: Apps, hasRequests = false) {
    this.#plane = plane;
    this.#apps = apps;
    this.#hasRequests = hasRequests;
    this.#tick();
  }

  #tick(): void {
    const { store, nodes, samples, clock } = this.#plane;
    const report = store.view((tx) => this.#report(tx));
    for (const { id } of nodes) samples.reports.emit(id, report);
    clock.setTimer(SAMPLE_PERIOD_MS, () => this.#tick());
  }

  #report(tx: ReadTx): SampleReport {
    const served = routesOfHost(tx, HOST)[0]!;
    const serviceId = served.service.id;
    const hasTraffic = this.#hasRequests && !this.isIdle;
    const { canaryId = '', share = 0 } = trafficSplitOf(served.service) ?? {};
    const running = tx
      .find('task', { serviceId })
      .filter((task) => isRunnable(task) && isRunning(task));
    const tasks = running.map((task) => {
      const answer = this.#apps.answer(task.id, '/api', targetOfTask(served, task));
      const isCanary = canaryId !== '' && task.canary !== undefined;
      const requests = hasTraffic && (share > 0 || !isCanary) ? REQUESTS_PER_TASK : 0;
      const outcome = answer === 200 ? 'served' : answer === 400 ? 'badRequests' : 'errors';
      const counts = { requests, served: 0, badRequests: 0, errors: 0, [outcome]: requests };
      return { taskId: task.id, isCanary, ...counts };
    });
    const countsOf = (isCanary: boolean) => {
      const side = tasks.filter((task) => task.isCanary === isCanary);
      const sum = (key: 'requests' | 'errors' | 'badRequests') =>
        side.reduce((total, task) => total + task[key], 0);
      return { requests: sum('requests'), errors: sum('errors'), badRequests: sum('badRequests') };
    };
    const open = this.isIdle ? 0 : 1;
    const held = running.length === 0 ? open : 0;
    return SampleReport.fromPartial({
      durationMs: SAMPLE_PERIOD_MS,
      coversTraffic: true,
      traffic: [
        { serviceId, canaryId, stable: countsOf(false), canary: countsOf(true), open, held },
      ],
      tasks: running.map(({ id }) => ({ serviceId, taskId: id, hasDirectTraffic: false })),
      checked: { services: [{ serviceId, hasTraffic, tasks }] },
    });
  }
}
