import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { NO_RESPONSE, type Outcome } from '../config/index.ts';
import { Streak } from './streak.ts';

const SLICE_MS = 5_000;
const WINDOW_MS = 60_000;

/** The requests of one client for one path to one task. It counts once, however often it repeats them. */
interface Flow {
  readonly taskId: string;
  readonly client: string;
  /** `METHOD HOST PATH`. */
  readonly request: string;
  served: number;
  failed: number;
  response: string;
}

interface Slice {
  readonly startedAt: number;
  lastAt: number;
  readonly flows: Map<string, Flow>;
}

/** A slice with only the flows that say something about the route. */
export interface Period extends Readonly<Omit<Slice, 'flows'>> {
  readonly flows: readonly Readonly<Flow>[];
  /** Its failures may all be of paths that never worked. */
  readonly isDoubtful: boolean;
}

/** The last minute of one route's responses on this node, in bounded memory. */
export class Evidence {
  streak = new Streak();
  readonly #path: string;
  #slices: Slice[] = [];
  /** The requests that were served, least recent first, each with its last such flow. */
  readonly #working = new Map<string, Flow>();
  /** The `familyOf` of requests that were served, least recent first. */
  readonly #families = new Set<string>();
  /** The tasks that have served the route's own path. */
  readonly #rooted = new Set<string>();

  constructor(path: string) {
    this.#path = path;
  }

  get isEmpty(): boolean {
    return this.#slices.length === 0;
  }

  add({ kind, client, request, response }: Outcome, taskId: string, now: number): void {
    if (kind === 'refused') return;
    if (kind === 'not-found' && !this.#hasLostRoot(taskId, request)) return;
    if (kind === 'bad-request' && !this.#working.has(decode(request))) return;
    const family = () => familyOf(decode(request));
    if (kind === 'served') this.streak.succeed(family);
    else
      this.streak.fail(
        kind !== 'bad-request' && this.#families.has(family()) ? family() : undefined,
        now,
      );
    const slice = this.#sliceAt(now);
    // 400s have flows of their own, which `periods` may drop.
    const key = `${taskId} ${client} ${request} ${kind === 'bad-request'}`;
    const flow = slice.flows.get(key) ?? this.#open(slice, key);
    if (!flow) return;
    slice.lastAt = now;
    if (kind !== 'served') {
      if (flow.failed++ === 0) flow.response = copyOf(response);
    } else if (flow.served++ === 0) this.#noteWorking(flow);
  }

  /** Oldest first. The responses of other tasks than `taskIds` are history. */
  periods(taskIds: ReadonlySet<string>, now: number): Period[] {
    this.#slices = this.#slices.filter(({ lastAt }) => now - lastAt < WINDOW_MS);
    for (const id of this.#rooted) if (!taskIds.has(id)) this.#rooted.delete(id);
    const regressions = this.#regressionsTo400(taskIds);
    return this.#slices.flatMap(({ flows: all, ...times }) => {
      const current = [...all.values()].filter(
        (flow) => taskIds.has(flow.taskId) && (flow.response !== '400' || regressions.has(flow)),
      );
      const credible = current.filter((flow) => this.#isCredible(flow, current));
      const isDoubtful = credible.length === 0 && this.#working.size === 0;
      const flows = isDoubtful ? current : credible;
      return flows.length > 0 ? { ...times, flows, isDoubtful } : [];
    });
  }

  clear(): void {
    this.streak = new Streak();
    this.#slices = [];
  }

  /** One client that fails on a path which never worked has found a bug, not an outage. */
  #isCredible({ request, client, served, response }: Flow, flows: readonly Flow[]): boolean {
    if (served > 0 || this.#working.has(request) || this.#isRoot(request)) return true;
    // A long poll gets no response either.
    if (response === NO_RESPONSE) return false;
    const family = familyOf(request);
    const isSibling = (one: Flow) =>
      one.failed > 0 && one.request !== request && familyOf(one.request) === family;
    if (this.#families.has(family) && flows.some(isSibling)) return true;
    return (
      response === '502' || flows.some((one) => one.request === request && one.client !== client)
    );
  }

  /**
   * A 400 is the client's fault, unless only replaced tasks have served that request. Even then one
   * client alone proves nothing, except the client that they served.
   */
  #regressionsTo400(taskIds: ReadonlySet<string>): Set<Flow> {
    const lost = this.#slices
      .flatMap(({ flows }) => [...flows.values()])
      .filter(({ taskId, request, response }) => {
        const last = response === '400' && this.#working.get(request);
        return last && !taskIds.has(last.taskId) && taskIds.has(taskId);
      });
    const isConfirmed = lost.some(
      ({ client, request }) =>
        client !== lost[0]?.client || client === this.#working.get(request)?.client,
    );
    return new Set(isConfirmed ? lost : []);
  }

  /** A scanner's 404s say nothing, but a task that no longer finds the route's own path is broken. */
  #hasLostRoot(taskId: string, hex: string): boolean {
    const request = this.#rooted.has(taskId) ? decode(hex) : '';
    return this.#working.has(request) && this.#isRoot(request);
  }

  #isRoot(request: string): boolean {
    const [method, , path] = request.split(' ');
    return (
      (method === 'GET' || method === 'HEAD') && [this.#path, `${this.#path}/`].includes(path ?? '')
    );
  }

  #sliceAt(now: number): Slice {
    const last = this.#slices.at(-1);
    if (last && now - last.startedAt < SLICE_MS) return last;
    const slice = { startedAt: now, lastAt: now, flows: new Map() };
    this.#slices.push(slice);
    return slice;
  }

  #open({ flows }: Slice, key: string): Flow | undefined {
    if (flows.size >= ROUTE_LIMITS.judgedRequests.max) return undefined;
    const own = copyOf(key);
    const [taskId = '', client = '', request = ''] = own.split(' ');
    const flow = { taskId, client, request: decode(request), served: 0, failed: 0, response: '' };
    flows.set(own, flow);
    return flow;
  }

  #noteWorking(flow: Flow): void {
    const { request, taskId } = flow;
    if (this.#isRoot(request)) this.#rooted.add(taskId);
    this.#working.delete(request);
    this.#working.set(request, flow);
    const [oldest = ''] = this.#working.keys();
    if (this.#working.size > ROUTE_LIMITS.workingPaths.max) this.#working.delete(oldest);
    this.#families.delete(familyOf(request));
    this.#families.add(familyOf(request));
    const [oldestFamily = ''] = this.#families;
    if (this.#families.size > ROUTE_LIMITS.workingPaths.max) this.#families.delete(oldestFamily);
  }
}

/** `/orders/17` and `/orders/18` are alike. Paths at the top level are not, since scanners try those. */
function familyOf(request: string): string {
  const end = request.lastIndexOf('/');
  return end > request.indexOf('/') ? request.slice(0, end + 1) : request;
}

function decode(hex: string): string {
  return Buffer.from(hex, 'hex').toString('latin1');
}

/** A substring would keep its whole chunk of the log in memory. */
function copyOf(text: string): string {
  return Buffer.from(text, 'latin1').toString('latin1');
}
