import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, type RequestOptions, request } from 'node:http';
import type { AddressInfo, Server, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { WebSocket } from 'ws';
import { addHistogram } from '../../../../../common/workloads/samples/latency.ts';
import type { RoutedTask } from '../../../../../netdriver/proxy/types.ts';
import type { HostRoute } from '../../../../../proto/gen/swarm/routes.ts';
import { TrafficSample } from '../../../../../proto/gen/swarm/samples.ts';
import { onEnd } from '../../../../support/cleanup.ts';
import { eventually } from '../../../../support/eventually.ts';
import { route, tableOf } from '../config/tables.ts';
import { EntryNode } from '../entry-node.ts';

export const HOST = 'shop.test';
export const ALWAYS = { headers: { 'x-canary': 'always' } };
export const NEVER = { headers: { 'x-canary': 'never' } };

export function splitAt(share: number, canaryId = 'c1'): Partial<HostRoute> {
  return { canaryHeader: 'X-Canary', split: { canaryId, share } };
}

export function marked<T extends RoutedTask>(task: T, canaryId = 'c1'): T {
  return { ...task, canaryId };
}

export function taskOn(taskId: string, port: number): RoutedTask {
  return { taskId, address: '127.0.0.1', ports: new Map([[80, port]]), isReady: true };
}

const noCounts = () => ({ requests: 0, errors: 0, latency: [] as number[] });

/** One sampled route on a real entry node, with its clients and the sums of its samples. */
export class Shop {
  readonly total = { stable: noCounts(), canary: noCounts(), uncompared: 0 };
  private policy: Partial<HostRoute> = {};
  private readonly others: HostRoute[] = [];
  private revision = 0;

  private constructor(
    private readonly t: TestContext,
    readonly node: EntryNode,
    private readonly options: string,
  ) {}

  /** `options` are appended to the route. */
  static async open(t: TestContext, program: string, options = ''): Promise<Shop> {
    return new Shop(t, await EntryNode.start(t, program), options);
  }

  /** Resolves when the table is loaded. Its split follows a moment later. */
  async assign(policy: Partial<HostRoute>): Promise<void> {
    this.policy = policy;
    const { proxy } = this.node;
    const serviceName = `shop${++this.revision}`;
    const own = { ...route(`${HOST}:80${this.options}`), isSampled: true, serviceName, ...policy };
    proxy.setRoutes(
      tableOf([own, ...this.others], { hosts: { [HOST]: { answersChallenges: true } } }),
    );
    await eventually(async () => {
      assert.ok(
        (await proxy.stats()).some((one) => one.serviceName === serviceName),
        proxy.error() ?? 'not loaded',
      );
    });
    assert.deepEqual(proxy.refusedRoutes(), []);
  }

  reload(): Promise<void> {
    this.others.push(route(`other${this.others.length}.test:80`, 'b'));
    return this.assign(this.policy);
  }

  async task(taskId: string, app: RequestListener | Server): Promise<RoutedTask> {
    const server: Server = typeof app === 'function' ? createServer(app) : app;
    const sockets: Socket[] = [];
    server.on('connection', (socket) => sockets.push(socket));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onEnd(this.t, () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    return taskOn(taskId, (server.address() as AddressInfo).port);
  }

  /** `outcome` is the body, or the status of a failure. */
  async send(options: RequestOptions = {}, body?: Buffer | string) {
    const headers = { host: HOST, ...options.headers };
    const method = body ? 'POST' : 'GET';
    const sent = request({ host: '127.0.0.1', agent: false, method, ...options, headers });
    const [response] = await once(sent.end(body), 'response');
    const content = await text(response);
    const outcome = response.statusCode === 200 ? content : String(response.statusCode);
    const cookie: string | undefined = response.headers['set-cookie']?.[0].split(';')[0];
    return { outcome, cookie, headers: response.headers };
  }

  /** How often each outcome occurs in consecutive requests. */
  async outcomes(count: number, options?: RequestOptions): Promise<Record<string, number>> {
    const counts: Record<string, number> = {};
    for (let sent = 0; sent < count; sent++) {
      const { outcome } = await this.send(options);
      counts[outcome] = (counts[outcome] ?? 0) + 1;
    }
    return counts;
  }

  /** Waits until all requests get this outcome. */
  settlesOn(outcome: string, options?: RequestOptions): Promise<void> {
    return eventually(async () =>
      assert.deepEqual(await this.outcomes(10, options), { [outcome]: 10 }),
    );
  }

  async webSocket(): Promise<WebSocket> {
    const socket = new WebSocket('ws://127.0.0.1', { headers: { host: HOST } });
    onEnd(this.t, () => socket.terminate());
    await once(socket, 'open');
    return socket;
  }

  async sample(): Promise<TrafficSample> {
    const [sample = TrafficSample.create(), ...others] = await eventually(
      async () => (await this.node.proxy.takeTraffic()) ?? assert.fail('HAProxy was not read'),
    );
    assert.deepEqual(others, []);
    for (const version of ['stable', 'canary'] as const) {
      const { requests, errors, latency } = sample[version] ?? noCounts();
      this.total[version].requests += requests;
      this.total[version].errors += errors;
      addHistogram(this.total[version].latency, latency);
    }
    this.total.uncompared += sample.uncompared ?? 0;
    return sample;
  }

  reaches(gauge: 'open' | 'held', value: number): Promise<TrafficSample> {
    return eventually(async () => {
      const sample = await this.sample();
      assert.equal(sample[gauge], value, gauge);
      return sample;
    });
  }

  /** The requests, errors and latencies of a version so far. */
  async counts(version: 'stable' | 'canary'): Promise<number[]> {
    await this.sample();
    const { requests, errors, latency } = this.total[version];
    return [requests, errors, latency.reduce((sum, count) => sum + count, 0)];
  }
}
