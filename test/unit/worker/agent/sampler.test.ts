import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Listeners } from '../../../../common/async/listeners.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import {
  AssignmentsMessage,
  type ReportSamplesRequest,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import { EntrySettings, VirtualHost } from '../../../../proto/gen/swarm/routes.ts';
import { type SampleReport, TrafficSample } from '../../../../proto/gen/swarm/samples.ts';
import { ContainerStatus } from '../../../../proto/gen/swarm/types.ts';
import { Sampler } from '../../../../worker/agent/samples/sampler.ts';
import { NO_SOURCES, type SampleSources } from '../../../../worker/agent/samples/sources.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const traffic = [TrafficSample.fromPartial({ serviceId: 'web', held: 1, stable: { requests: 5 } })];
const sampling = AssignmentsMessage.fromPartial({
  changes: [{ assignment: { item: { $case: 'sampling', sampling: { serviceId: 'web' } } } }],
});
const container = ContainerStatus.fromPartial({
  containerId: 'main',
  sidecars: { items: [{ containerId: 'sidecar' }, { containerId: 'exited' }] },
});

class World {
  readonly clock = new VirtualClock();
  readonly held = new Listeners();
  readonly reports: SampleReport[] = [];
  readonly sources: SampleSources = {
    ...NO_SOURCES,
    traffic: async () => traffic,
    onHeld: (listener) => this.held.add(listener),
  };
  readonly sampler = new Sampler({
    clock: this.clock,
    logger: silentLogger,
    sources: this.sources,
    runningTasks: () => ['web', 'other'].map((id) => ({ task: { id, serviceId: id }, container })),
  });
  session = new AbortController();
  respond = async (): Promise<unknown> => undefined;

  constructor({ isSampled = true } = {}) {
    const host = VirtualHost.fromPartial({ routes: [{ isSampled }] });
    this.sampler.setRoutes({
      settings: EntrySettings.fromPartial({}),
      hosts: new Map([['web', host]]),
    });
    this.connect();
  }

  connect(): void {
    this.session = new AbortController();
    const reportSamples = ({ report }: ReportSamplesRequest) => {
      this.reports.push(report ?? assert.fail());
      return this.respond();
    };
    this.sampler.run({ reportSamples }, 'session', this.session.signal).catch(() => {});
  }

  async next(ms: number): Promise<SampleReport[]> {
    await this.clock.advance(ms);
    return this.reports.splice(0);
  }
}

test('the sampler has no timer while nothing is sampled', async () => {
  const world = new World({ isSampled: false });
  assert.deepEqual([await world.next(5_000), world.clock.pending], [[], 0]);
  world.sampler.take(sampling);
  assert.equal((await world.next(5_000)).length, 3);
  world.sampler.take(AssignmentsMessage.fromPartial({}));
  assert.deepEqual([await world.next(5_000), world.clock.pending], [[], 0]);
});

test('a held request triggers a report at once, and a burst of them one more', async () => {
  const world = new World();
  await world.next(500);
  for (let i = 0; i < 20; i++) {
    world.held.emit();
    await world.clock.advance(1);
  }
  assert.deepEqual(
    (await world.next(1_000)).map(({ durationMs }) => durationMs),
    [500, 50],
  );
});

for (const [gapMs, requests] of [
  [500, 5],
  [60_000, undefined],
] as const) {
  test(`a session that begins after ${gapMs} ms reports held requests at once`, async () => {
    const world = new World();
    await world.next(100);
    world.session.abort();
    await world.next(gapMs);
    world.connect();
    const [report] = await world.next(1);
    assert.deepEqual(
      [report?.coversTraffic, report?.traffic[0]?.held, report?.traffic[0]?.stable?.requests],
      [requests !== undefined, 1, requests],
    );
  });
}

test('reports go on when the manager lacks the RPC, or does not respond', async () => {
  const world = new World();
  world.respond = () => Promise.reject(new SwarmError('SWM_NOT_IMPLEMENTED', 'unknown method'));
  assert.equal((await world.next(5_000)).length, 3);
  world.respond = () => new Promise(() => {});
  assert.equal((await world.next(10_000)).length, 2);
});

test('an unreadable proxy is not reported as one without traffic', async () => {
  const world = new World();
  world.sources.traffic = () => Promise.reject(new Error('connection refused'));
  assert.deepEqual(
    (await world.next(3_000)).map(({ coversTraffic }) => coversTraffic),
    [false, false],
  );
});

test('the counts after a failed read of the proxy cover its period too', async () => {
  const world = new World();
  await world.next(100);
  world.sources.traffic = async () => undefined;
  await world.next(4_000);
  world.sources.traffic = async () => traffic;
  const [report] = await world.next(2_000);
  assert.deepEqual([report?.coversTraffic, report?.durationMs], [true, 6_000]);
});

test('CPU includes sidecars, and is unknown without two ascending readings', async () => {
  const world = new World({ isSampled: false });
  const readings: Record<string, number[]> = { main: [10, 11, 0], sidecar: [1, 1.5, 2] };
  world.sources.cpuSeconds = (id) => readings[id]?.shift();
  world.sampler.take(sampling);
  await world.clock.advance(2_100);
  world.held.emit();
  const cores = (await world.next(2_100)).map(({ tasks }) => tasks.map(({ cpuCores }) => cpuCores));
  assert.deepEqual(cores, [[undefined], [0.75], [0.75], [undefined]]);
});
