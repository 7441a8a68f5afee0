import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  type LimitFeatures,
  withoutUnsupported,
} from '../../../../../worker/engine/container/checks/unsupported-limits.ts';
import { planUpdate } from '../../../../../worker/engine/container/update-plan.ts';

const V1: LimitFeatures = {
  blockIo: { weight: false, weightDevice: true, throttle: true },
  cgroupControllers: ['cpu', 'cpuset', 'memory', 'pids'],
  cgroupVersion: 1,
  swapAccounting: true,
};
const V2: LimitFeatures = { ...V1, cgroupVersion: 2 };
const RATE = { BlkioDeviceReadBps: [{ Path: '/dev/x', Rate: 1 }] };

it('a container with AutoRemove cannot get a restart policy', () => {
  const update = (Name: string) =>
    planUpdate({ AutoRemove: true }, { RestartPolicy: { Name } } as never, V2);
  assert.throws(() => update('always'), { code: 'SWM_CONFLICT', message: /AutoRemove is enabled/ });
  assert.equal(update('no').hostConfig.RestartPolicy?.Name, 'no');
});

describe('limits that the kernel lacks', () => {
  const discarded = (...args: Parameters<typeof withoutUnsupported>) =>
    withoutUnsupported(...args).warnings.map((text) => /(\w+): it was discarded/.exec(text)?.[1]);

  it('are discarded with a warning', () => {
    const wanted = {
      BlkioWeight: 100,
      Memory: 1,
      MemorySwappiness: 0,
      OomKillDisable: true,
      ...RATE,
    };
    assert.deepEqual(withoutUnsupported(wanted, V2).host, { Memory: 1, ...RATE });
    assert.deepEqual(discarded(wanted, V2), ['BlkioWeight', 'MemorySwappiness', 'OomKillDisable']);
    assert.deepEqual(discarded(wanted, V1), ['BlkioWeight']);
    const memory = { Memory: 1, MemorySwap: 2, PidsLimit: 3 };
    assert.deepEqual(discarded(memory, { ...V2, swapAccounting: false }), ['MemorySwap']);
    assert.deepEqual(discarded(memory, { ...V2, cgroupControllers: ['pids'] }), [
      'Memory',
      'MemorySwap',
    ]);
  });

  it("cause no warning for a client's defaults", () => {
    const defaults = { BlkioWeight: 0, MemorySwappiness: -1, OomKillDisable: false };
    assert.deepEqual(withoutUnsupported(defaults, V2).warnings, []);
  });
});

describe('an update', () => {
  it('lifts the PIDs limit for 0 and negative values, and keeps it for null', () => {
    for (const PidsLimit of [0, -1, -5]) {
      const { hostConfig, limits } = planUpdate({ PidsLimit: 9 }, { PidsLimit }, V1);
      assert.deepEqual([hostConfig.PidsLimit, limits.pids], [0, { limit: -1 }]);
    }
    assert.deepEqual(planUpdate({ PidsLimit: 9 }, { PidsLimit: null }, V1).limits.pids, {
      limit: 9,
    });
  });

  it('leaves one CPU limit in force', () => {
    const cpus = { NanoCpus: 5e8 };
    assert.deepEqual(planUpdate(cpus, { CpuQuota: -1 }, V1).limits.cpu, { quota: -1 });
    assert.equal(planUpdate({ CpuQuota: 9000 }, cpus, V1).hostConfig.CpuQuota, 0);
    assert.throws(() => planUpdate(cpus, { CpuQuota: 5000 }, V1), {
      code: 'SWM_CONFLICT',
      message: 'Conflicting options: CPU Quota cannot be updated as NanoCPUs has already been set',
    });
    assert.throws(() => planUpdate(cpus, { CpuPeriod: 5000 }, V1), /CPU Period cannot be updated/);
    assert.throws(() => planUpdate({}, { ...cpus, CpuQuota: 5000 }, V1), /cannot both be set/);
  });

  it('warns of each field that it cannot change, unless the value is the current one', () => {
    const wanted = { ...RATE, CpuRealtimeRuntime: 5, Devices: [], OomKillDisable: false };
    const { hostConfig, warnings } = planUpdate({}, wanted, V1);
    assert.deepEqual(hostConfig, {});
    assert.deepEqual(
      warnings.map((text) => text.split(' ')[0]),
      ['BlkioDeviceReadBps', 'CpuRealtimeRuntime'],
    );
    assert.deepEqual(planUpdate(RATE, RATE, V1).warnings, []);
  });
});
