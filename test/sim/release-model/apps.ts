import type { ProbeFailure, ProbeResponse } from '../../../manager/index.ts';
import type { ProbeRequest } from '../../../manager/workloads/response-checks/probe.ts';
import type { ControlPlane } from '../control-plane.ts';
import type { SimNode } from '../sim-node.ts';
import {
  type Image,
  type Nature,
  natureOf,
  OPEN_PORTS,
  RESPONSE_TIMEOUT_MS,
  WRONG_PROTOCOL,
} from './steps.ts';

const CRASH_MS = 300;
const SLOW_MS = 1.5 * RESPONSE_TIMEOUT_MS;
const MIGRATION_MS = 4.5 * RESPONSE_TIMEOUT_MS;

type Answer = number | ProbeFailure;

const ANSWERS: Record<Nature, (path: string, uptimeMs: number) => Answer> = {
  good: () => 200,
  slow: (_, uptimeMs) => (uptimeMs < SLOW_MS ? 'refused' : 200),
  migrating: (_, uptimeMs) => (uptimeMs < MIGRATION_MS ? 503 : 200),
  forbidden: (path) => (path === '/' ? 403 : 200),
  api: (path) => (path === '/' ? 404 : 200),
  error: () => 500,
  'bad-request': () => 400,
  unavailable: () => 503,
  'not-listening': () => 'refused',
  crash: () => 'refused',
};

interface Process {
  readonly node: SimNode;
  readonly nature: Nature;
  readonly startedAt: number;
}

/** Makes each container behave as its image's name says. */
export class Apps {
  readonly #plane: ControlPlane;
  /** By task ID. */
  readonly #processes = new Map<string, Process>();

  constructor(plane: ControlPlane) {
    this.#plane = plane;
    plane.sendProbe = async (request) => this.#probe(request);
    for (const node of plane.nodes) {
      node.engine.api().onEvent(({ action, id }) => {
        if (action === 'start') this.#start(node, id);
      });
      node.listeners = (id) =>
        this.answer(node.engine.containers.get(id)?.taskId ?? '', '/') === 'refused'
          ? []
          : OPEN_PORTS.map((port) => ({ protocol: 'tcp', address: '0.0.0.0', port }));
    }
  }

  hasStarted(taskId: string): boolean {
    return this.#processes.has(taskId);
  }

  answer(taskId: string, path: string, { port = 80, protocol = 'http' } = {}): Answer {
    const process = this.#processes.get(taskId);
    if (!process || !this.#runs(taskId) || !OPEN_PORTS.includes(port)) return 'refused';
    const answer = ANSWERS[process.nature](path, this.#plane.clock.now() - process.startedAt);
    return answer !== 'refused' && protocol === WRONG_PROTOCOL ? 'invalid' : answer;
  }

  #runs(taskId: string): boolean {
    return this.#processes.get(taskId)?.node.engine.ofTask(taskId)?.state.status === 'running';
  }

  #start(node: SimNode, containerId: string): void {
    const { clock } = this.#plane;
    const { taskId = '', config } = node.engine.containers.get(containerId)!;
    const nature = natureOf(config.Image as Image);
    this.#processes.set(taskId, { node, nature, startedAt: clock.now() });
    if (nature === 'crash')
      clock.setTimer(CRASH_MS, () => this.#runs(taskId) && node.engine.exit(taskId, 1));
  }

  #probe(request: ProbeRequest): ProbeResponse | ProbeFailure {
    const task = this.#plane.store
      .view((tx) => [...tx.all('task')])
      .find(
        ({ id, networks }) =>
          networks.some(({ addresses }) => addresses[0]?.startsWith(`${request.address}/`)) &&
          this.#runs(id),
      );
    const answer = task ? this.answer(task.id, request.path, request) : 'unreachable';
    return typeof answer === 'number' ? { status: answer } : answer;
  }
}
