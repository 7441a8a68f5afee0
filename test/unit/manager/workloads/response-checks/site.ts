import { SAMPLE_PERIOD_MS } from '../../../../../common/workloads/samples/period.ts';
import type { ProbeFailure, ProbeResponse } from '../../../../../manager/index.ts';
import { isUpdating } from '../../../../../manager/model/releases/facts.ts';
import { routesOf } from '../../../../../manager/model/routes/hosts.ts';
import { reportsResponses } from '../../../../../manager/model/routes/response-check.ts';
import { imageOf, withContainer } from '../../../../../manager/model/specs/specs.ts';
import {
  byAge,
  isRunnable,
  isRunning,
  mayBeRunning,
} from '../../../../../manager/model/tasks/tasks.ts';
import { virtualHostOf } from '../../../../../manager/nodes/dispatcher/routes/virtual-host.ts';
import { compileHost } from '../../../../../netdriver/proxy/config/index.ts';
import { KnownTasks } from '../../../../../netdriver/proxy/known-tasks.ts';
import { ResponseWatch } from '../../../../../netdriver/proxy/responses/watch.ts';
import type { RoutedTask } from '../../../../../netdriver/proxy/types.ts';
import type { Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { EntrySettings } from '../../../../../proto/gen/swarm/routes.ts';
import { SampleReport } from '../../../../../proto/gen/swarm/samples.ts';
import type { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../../../../proto/gen/swarm/types.ts';
import { ControlPlane } from '../../../../sim/control-plane.ts';
import { outcomeOf } from '../../../netdriver/proxy/responses/outcomes.ts';
import { deployOf } from '../../stacks/models.ts';
import { exponential } from '../canary/analysis/traffic-model.ts';
import { type WebInit, web } from '../canary/bench.ts';

const TICK_MS = 200;
const HOST = 'web.test';

export interface Request {
  readonly image: string;
  readonly path: string;
  readonly h2c: boolean;
  readonly port?: number;
  readonly taskId?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly cookie?: string | undefined;
}

/** A routed service on a control plane with real agents, an entry node's real judgement, and modelled clients. */
export class Site {
  readonly plane: ControlPlane;
  app: (request: Request) => number | ProbeResponse | ProbeFailure = () => 200;
  rps = 0;
  paths = ['/', '/api'];
  /** The clients' requests that got 404 or 5xx from a task. */
  failures = 0;
  probes = 0;
  readonly #tasks: KnownTasks;
  readonly #watch: ResponseWatch;
  #backend = '';
  #dueMs = 0;
  #reportedAt = Number.NEGATIVE_INFINITY;
  #wasChecked = false;

  private constructor(plane: ControlPlane) {
    this.plane = plane;
    const of = () => this.#routedTasks();
    this.#tasks = new KnownTasks({
      of,
      isComplete: () => true,
      namespace: () => '',
      onChange: () => () => {},
    });
    this.#watch = new ResponseWatch({
      tasks: this.#tasks,
      onFailingRoutes: () => {},
      onReadmitted: () => {},
    });
    plane.sendProbe = async ({ address, port, path, protocol, headers }) => {
      // A task that was told to stop answers until it has.
      const task = plane.store
        .view((tx) => [...tx.all('task')].filter(mayBeRunning))
        .find(({ networks }) =>
          networks.some((one) => one.addresses[0]?.startsWith(`${address}/`)),
        );
      if (!task) return 'unreachable';
      this.probes++;
      const response = this.app({
        image: imageOf(task.spec),
        taskId: task.id,
        headers,
        path,
        port,
        h2c: protocol === 'h2c',
        cookie: headers['cookie'],
      });
      return typeof response === 'number' ? { status: response } : response;
    };
  }

  /** The caller stops `plane`. */
  static async start(init: WebInit = {}, seed = 1, app?: Site['app']): Promise<Site> {
    const site = new Site(await ControlPlane.start(2, seed));
    const { plane } = site;
    if (app) site.app = app;
    await plane.during(
      plane.control.deployStack(deployOf([web({ policy: '', replicas: 1, ...init })])),
    );
    await plane.run(4_000);
    site.#tick();
    return site;
  }

  get service(): Service {
    return this.plane.store.view((tx) => tx.find('service', { name: 'app_web' })[0] as Service);
  }

  /** Those that are meant to run, oldest first. */
  get tasks(): Task[] {
    return this.plane.store.view((tx) => [...tx.all('task')].filter(isRunnable).sort(byAge));
  }

  get running(): string {
    return this.tasks
      .filter(isRunning)
      .map(({ spec }) => imageOf(spec))
      .sort()
      .join(' ');
  }

  async submit(
    change = (spec: ServiceSpec) => withContainer(spec, { image: 'v2' }),
  ): Promise<void> {
    const { id: serviceId, meta, spec } = this.service;
    const request = {
      serviceId,
      version: meta?.version,
      spec: change(spec as ServiceSpec),
      rollback: 0,
    };
    await this.plane.control.updateService(request);
  }

  /** Resolves with the state in which the update has ended. */
  async settle(): Promise<string> {
    const state = () => this.service.updateStatus?.state;
    await this.plane.clock.until(
      () => state() !== undefined && !isUpdating(this.service),
      900_000,
      TICK_MS,
    );
    return UpdateState[state() ?? 0] ?? '';
  }

  async update(change?: (spec: ServiceSpec) => ServiceSpec): Promise<string> {
    await this.submit(change);
    return this.settle();
  }

  /** As in gossip, a slot's later task displaces the earlier one. */
  #routedTasks(): RoutedTask[] {
    const running = this.tasks.filter(isRunning);
    return running.map(({ id, slot }, index) => {
      const isDisplaced = running.slice(index + 1).some((later) => later.slot === slot);
      return {
        taskId: id,
        address: '10.0.0.1',
        ports: new Map(),
        isReady: !isDisplaced,
        isDisplaced,
      };
    });
  }

  #tick(): void {
    const { clock, samples, store } = this.plane;
    const now = clock.monotonic();
    const isChecked = reportsResponses(this.service);
    if (isChecked !== this.#wasChecked || !this.#backend) {
      const name = routesOf(this.service.spec).find(({ port }) => port > 0)?.host ?? HOST;
      const host = store.view((tx) => virtualHostOf(tx, name))!;
      const { backends } = compileHost(host, { major: 2, minor: 6 });
      this.#watch.assign({ settings: EntrySettings.create(), hosts: new Map([[name, host]]) });
      this.#watch.follow(backends);
      this.#backend = backends[0]!.name;
      this.#wasChecked = isChecked;
      this.#reportedAt = Number.NEGATIVE_INFINITY;
    }
    if (this.rps > 0) this.#sendRequests(now);
    if (now - this.#reportedAt >= SAMPLE_PERIOD_MS) {
      this.#reportedAt = now;
      Array.from(this.#watch.evaluate(now));
      const checked = { services: this.#watch.takeChecked() };
      const report = { durationMs: SAMPLE_PERIOD_MS, coversTraffic: true, checked };
      for (const id of ['n1', 'n2'])
        samples.reports.emit(
          id,
          SampleReport.fromPartial(id === 'n1' ? report : { ...report, checked: undefined }),
        );
    }
    clock.setTimer(TICK_MS, () => this.#tick());
  }

  #sendRequests(now: number): void {
    const { random } = this.plane;
    const images = new Map(this.tasks.map(({ id, spec }) => [id, imageOf(spec)]));
    const ready = this.#tasks.of(this.service.id).filter(({ isReady }) => isReady);
    const pick = <T>(from: readonly T[]) => from[Math.floor(random.float() * from.length)];
    for (; this.#dueMs < TICK_MS; this.#dueMs += exponential(random, 1_000 / this.rps)) {
      const [taskId, path = '/'] = [pick(ready)?.taskId, pick(this.paths)];
      if (!taskId) continue;
      const response = this.app({ image: images.get(taskId) ?? '', path, h2c: false });
      const status =
        typeof response === 'number'
          ? response
          : typeof response === 'string'
            ? 502
            : response.status;
      if (status === 404 || status >= 500) this.failures++;
      this.#watch.add(outcomeOf({ backend: this.#backend, taskId, path, status }), now);
    }
    this.#dueMs -= TICK_MS;
  }
}
