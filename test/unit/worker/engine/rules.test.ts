import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { frame } from '../../../../common/docker/containers/multiplex.ts';
import { validate } from '../../../../worker/engine/container/checks/validate.ts';
import {
  evaluateProbe,
  healthPlan,
  probeDelay,
} from '../../../../worker/engine/container/health/rules.ts';
import {
  restartDelay,
  shouldRestart,
  shouldStartAtBoot,
} from '../../../../worker/engine/container/restart-policy.ts';
import { DetachParser, parseDetachKeys } from '../../../../worker/engine/exec/detach-keys.ts';
import { logDetails } from '../../../../worker/engine/logs/settings.ts';
import { checkName, checkVolumeName, generateName } from '../../../../worker/engine/names.ts';
import { mergeConfig } from '../../../../worker/engine/record/config-merge.ts';
import { portBindings, requestedNetworks } from '../../../../worker/engine/record/network-plan.ts';
import { type ContainerRecord, newState } from '../../../../worker/engine/record/record.ts';
import type { EndpointSettings, HostConfig } from '../../../../worker/engine/types.ts';
import fc from '../../../support/fast-check.ts';
import { containerRecord } from './container-record.ts';

const CONFIG = { Image: 'x', Cmd: ['sh'] };

function record(hostConfig: HostConfig, more: Partial<ContainerRecord> = {}): ContainerRecord {
  return containerRecord({ config: CONFIG, hostConfig, ...more });
}

describe('detach keys', () => {
  it('are read as the CLI writes them', () => {
    assert.deepEqual(parseDetachKeys(), [16, 17]);
    assert.deepEqual(parseDetachKeys('ctrl-a,x,ctrl-@,ctrl-_,DEL'), [1, 120, 0, 31, 127]);
    assert.throws(() => parseDetachKeys('ctrl-1'), /Invalid detach keys/);
    assert.throws(() => parseDetachKeys('word'), /Invalid detach keys/);
  });

  it('are found in typed input however it comes, and never passed on', () => {
    const typed = fc.array(fc.constantFrom(1, 2, 3, 65), { maxLength: 30 });
    fc.assert(
      fc.property(typed, fc.integer({ min: 1, max: 5 }), (before, size) => {
        const keys = [1, 2];
        const input = Buffer.from([...before, ...keys, 99]);
        const parser = new DetachParser(keys);
        const out: number[] = [];
        for (let at = 0; at < input.length; at += size) {
          const { data, detached } = parser.push(input.subarray(at, at + size));
          out.push(...data);
          if (!detached) continue;
          // What went through is all that came before the first whole sequence.
          const end = input.indexOf(Buffer.from(keys));
          assert.deepEqual(out, [...input.subarray(0, end)]);
          return;
        }
        assert.fail('not found');
      }),
    );
  });
});

describe('the multiplexed stream', () => {
  it('has eight bytes before the data', () => {
    assert.deepEqual([...frame('stderr', Buffer.from('hi'))], [2, 0, 0, 0, 0, 0, 0, 2, 104, 105]);
  });
});

describe('restart policies', () => {
  const policy = (Name: string, MaximumRetryCount = 0) => ({
    RestartPolicy: { Name, MaximumRetryCount },
  });

  it('decide after an exit', () => {
    assert.equal(shouldRestart(record(policy('no')), 1), false);
    assert.equal(shouldRestart(record(policy('always')), 0), true);
    assert.equal(shouldRestart(record(policy('on-failure')), 0), false);
    assert.equal(shouldRestart(record(policy('on-failure')), 1), true);
    assert.equal(shouldRestart(record(policy('on-failure', 2), { restartCount: 2 }), 1), false);
    assert.equal(shouldRestart(record(policy('always'), { stoppedByUser: true }), 1), false);
    assert.equal(shouldRestart(record(policy('always'), { taskId: 't' }), 1), false);
  });

  it('decide at boot', () => {
    const starts = (name: string, fields: object, exitCode = 255) => {
      const state = { ...newState, status: 'exited' as const, exitCode };
      return shouldStartAtBoot(record(policy(name), { state, ...fields }));
    };
    const stopped = { stoppedByUser: true };
    assert.equal(starts('always', stopped), true);
    assert.equal(starts('unless-stopped', stopped), false);
    assert.equal(starts('unless-stopped', {}), true);
    assert.equal(starts('on-failure', {}), true);
    assert.equal(starts('on-failure', {}, 0), false);
    assert.equal(starts('always', { state: newState }), false);
    assert.equal(starts('always', { state: { ...newState, status: 'dead' } }), false);
    assert.equal(starts('no', {}), false);
    assert.equal(starts('always', { taskId: 't' }), false);
  });

  it('wait longer after each short run', () => {
    assert.equal(restartDelay(0, 5), 100);
    assert.equal(restartDelay(100, 5), 200);
    assert.equal(restartDelay(50_000, 5), 60_000);
    assert.equal(restartDelay(50_000, 10_000), 100);
  });
});

describe('health checks', () => {
  const of = (Test: string[], more = {}) =>
    healthPlan({ Image: 'x', Healthcheck: { Test, ...more } });

  it('have Docker’s defaults', () => {
    assert.deepEqual(of(['CMD-SHELL', 'true']), {
      args: ['/bin/sh', '-c', 'true'],
      intervalMs: 30_000,
      timeoutMs: 30_000,
      startPeriodMs: 0,
      startIntervalMs: 5_000,
      retries: 3,
    });
    assert.equal(of(['NONE']), undefined);
    assert.equal(of([]), undefined);
  });

  it('count failures only after the start period', () => {
    const plan = of(['CMD', 'x'], { StartPeriod: 10e9, Retries: 2, Interval: 7e9 })!;
    const failed = { health: 'starting' as const, failingStreak: 0, passed: false };
    assert.deepEqual(evaluateProbe(plan, { ...failed, sinceStartMs: 9_000 }), {
      health: 'starting',
      failingStreak: 0,
    });
    assert.deepEqual(evaluateProbe(plan, { ...failed, sinceStartMs: 11_000 }), {
      health: 'starting',
      failingStreak: 1,
    });
    assert.deepEqual(evaluateProbe(plan, { ...failed, failingStreak: 1, sinceStartMs: 11_000 }), {
      health: 'unhealthy',
      failingStreak: 2,
    });
    const passed = { health: 'unhealthy' as const, failingStreak: 9, passed: true };
    assert.deepEqual(evaluateProbe(plan, { ...passed, sinceStartMs: 1 }), {
      health: 'healthy',
      failingStreak: 0,
    });
    assert.equal(probeDelay(plan, { health: 'starting', runningForMs: 1 }), 5_000);
    assert.equal(probeDelay(plan, { health: 'healthy', runningForMs: 1 }), 7_000);
  });
});

describe('a container’s configuration', () => {
  const image = { Entrypoint: ['entry'], Cmd: ['default'], Env: ['A=1', 'B=2'], User: 'app' };

  it('is laid over its image’s', () => {
    const merged = mergeConfig({ Image: 'x', Env: ['A=9'] }, image);
    assert.deepEqual([merged.Entrypoint, merged.Cmd], [['entry'], ['default']]);
    assert.deepEqual(merged.Env, ['A=9', 'B=2']);
    assert.equal(merged.User, 'app');
    assert.equal(
      mergeConfig({ Image: 'x', WorkingDir: '/srv//app/' }, image).WorkingDir,
      '/srv/app',
    );
    assert.deepEqual(mergeConfig({ Image: 'x', Cmd: ['own'] }, image).Entrypoint, ['entry']);
  });

  it('exposes each port of a range', () => {
    const exposing = (...ports: string[]) => ({
      ...image,
      ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    });
    const { ExposedPorts } = mergeConfig({ Image: 'x' }, exposing('80/tcp', '7000-7002/udp'));
    assert.deepEqual(
      ExposedPorts,
      exposing('80/tcp', '7000/udp', '7001/udp', '7002/udp').ExposedPorts,
    );
    for (const port of ['9-8/tcp', '1-99999/tcp', '$PORT/tcp']) {
      assert.deepEqual(mergeConfig({ Image: 'x' }, exposing(port)).ExposedPorts, { [port]: {} });
    }
  });

  it('drops the image’s command with its entry point', () => {
    const merged = mergeConfig({ Image: 'x', Entrypoint: ['own'] }, image);
    assert.deepEqual([merged.Entrypoint, merged.Cmd], [['own'], []]);
    const cleared = mergeConfig({ Image: 'x', Entrypoint: [''], Cmd: ['ls'] }, image);
    assert.deepEqual([cleared.Entrypoint, cleared.Cmd], [null, ['ls']]);
    assert.throws(() => mergeConfig({ Image: 'x' }, {}), /no command specified/);
  });
});

describe('networks and ports', () => {
  it('begin with the one of the network mode', () => {
    assert.deepEqual(requestedNetworks({}, {}), { bridge: {} });
    assert.deepEqual(requestedNetworks({ NetworkMode: 'default' }, { default: null }), {
      bridge: {},
    });
    assert.deepEqual(requestedNetworks({ NetworkMode: 'a' }, { a: { Aliases: ['x'] }, b: null }), {
      a: { Aliases: ['x'] },
      b: {},
    });
    assert.deepEqual(requestedNetworks({ NetworkMode: 'host' }, { host: null }), {});
    const joined = (endpoints: Record<string, EndpointSettings>) =>
      requestedNetworks({ NetworkMode: 'container:x' }, endpoints);
    assert.deepEqual(joined({ 'container:x': {} }), {});
    assert.throws(() => joined({ a: {} }), /conflicting options: network a/);
    assert.throws(() => joined({ 'container:x': { Aliases: ['b'] } }), /options: Aliases/);
    assert.deepEqual(requestedNetworks({ NetworkMode: 'a', Links: ['x:y'] }, {}), {
      a: { Links: ['x:y'] },
    });
  });

  it('are only those of EndpointsConfig, if it has any, as in Docker 26.1', () => {
    for (const NetworkMode of ['', 'default', 'bridge', 'other']) {
      for (const endpoints of [{ a: {} }, { a: {}, b: {} }] as Record<string, object>[]) {
        assert.deepEqual(requestedNetworks({ NetworkMode, Links: ['x:y'] }, endpoints), endpoints);
      }
    }
    assert.deepEqual(Object.keys(requestedNetworks({}, { b: {}, default: {} })), ['bridge', 'b']);
  });

  it('are told the names and addresses that an endpoint can have', () => {
    const of = (settings: EndpointSettings) => requestedNetworks({}, { a: settings });
    const right = { Aliases: ['x'], MacAddress: '02:42:AC:11:00:02' };
    assert.deepEqual(of(right)['a'], right);
    assert.throws(() => of({ Aliases: ['a b'] }), /invalid network alias/);
    assert.throws(() => of({ MacAddress: '02:42' }), /invalid MAC address/);
    assert.throws(
      () => of({ MacAddress: '01:11:22:33:44:55' }),
      /cannot be assigned to an interface/,
    );
    assert.throws(() => of({ IPAMConfig: { IPv4Address: '10.0.0.1/8' } }), /invalid IP address/);
    const linkLocal = { IPAMConfig: { LinkLocalIPs: ['169.254.8.8'] } };
    assert.deepEqual(of(linkLocal)['a'], linkLocal);
    const routed = { IPAMConfig: { LinkLocalIPs: ['10.1.1.1'] } };
    assert.throws(() => of(routed), /invalid link local IP address: 10.1.1.1/);
  });

  it('are published as asked', () => {
    const config = { ...CONFIG, ExposedPorts: { '80/tcp': {}, '81/tcp': {} } };
    const host = {
      PublishAllPorts: true,
      PortBindings: { '80/tcp': [{ HostIp: '0.0.0.0', HostPort: '8080' }], '53/udp': null },
    };
    assert.deepEqual(portBindings(config, host), [
      { protocol: 'tcp', containerPort: 80, hostPort: 8080, hostIp: '0.0.0.0' },
      { protocol: 'udp', containerPort: 53, hostPort: 0, hostIp: '' },
      { protocol: 'tcp', containerPort: 81, hostPort: 0, hostIp: '' },
    ]);
    const of = (HostPort: string) =>
      portBindings(CONFIG, { PortBindings: { '80/tcp': [{ HostPort }] } })[0];
    assert.deepEqual([of('81-83')?.hostPort, of('81-83')?.hostPortEnd], [81, 83]);
    assert.deepEqual([of('81-81')?.hostPort, of('81-81')?.hostPortEnd], [81, undefined]);
    for (const text of ['83-81', '81-x', '81-99999', ' 81', '0x50']) {
      assert.throws(() => of(text), /invalid port/);
    }
    assert.throws(
      () => portBindings(CONFIG, { PortBindings: { '99999/tcp': null } }),
      /invalid port/,
    );
  });
});

describe('validation', () => {
  const refuse = (host: HostConfig, message: RegExp) =>
    assert.throws(() => validate(CONFIG, host, { cpus: 2 }), message);

  it('uses Docker’s words', () => {
    refuse({ Memory: 1024 }, /Minimum memory limit allowed is 6MB/);
    refuse({ NanoCpus: 3e9 }, /Range of CPUs is from 0\.01 to 2\.00, as there are only 2 CPUs/);
    refuse({ Memory: -1 }, /Minimum memory limit allowed is 6MB/);
    refuse({ MemoryReservation: 1024 }, /Minimum memory reservation allowed is 6MB/);
    refuse({ MemorySwap: 64 * 2 ** 20 }, /always set the Memory limit when using Memoryswap/);
    refuse({ MemorySwappiness: 101 }, /valid memory swappiness range is 0-100/);
    refuse({ CpuPeriod: 5 }, /CPU cfs period can not be less than 1ms/);
    refuse({ CpuQuota: 5 }, /CPU cfs quota can not be less than 1ms/);
    refuse({ OomScoreAdj: 1001 }, /range for oom score adj/);
    refuse({ ShmSize: -1 }, /SHM size can not be less than 0/);
    refuse({ RestartPolicy: { Name: 'often' } }, /invalid restart policy: unknown policy 'often'/);
    refuse(
      { AutoRemove: true, RestartPolicy: { Name: 'always' } },
      /can't create 'AutoRemove' container with restart policy/,
    );
    refuse({ LogConfig: { Type: 'splunk' } }, /no log driver named 'splunk' is registered/);
    refuse({ Ulimits: [{ Name: 'nofile', Soft: 9, Hard: 5 }] }, /ulimit soft limit/);
    refuse({ Ulimits: [{ Name: 'memlock', Soft: -1, Hard: 5 }] }, /ulimit soft limit/);
    validate(CONFIG, { Ulimits: [{ Name: 'memlock', Soft: -1, Hard: -1 }] }, { cpus: 2 });
    for (const name of ['CgroupnsMode', 'IpcMode', 'PidMode', 'UTSMode']) {
      refuse({ [name]: 'hots' }, /^SwarmError: invalid .* mode: hots$/);
    }
    refuse({ PidMode: 'private' }, /invalid PID mode: private/);
    refuse({ IpcMode: 'shared' }, /invalid IPC mode: shared/);
    refuse({ VolumeDriver: 'nfs' }, /volume plugin nfs: only the "local" driver is supported/);
    refuse({ BlkioWeight: 5 }, /weight must be between 10 and 1000, found 5/);
    validate(CONFIG, { Memory: 64 * 2 ** 20, NanoCpus: 2e9 }, { cpus: 2 });
  });

  it('refuses CPUs and memory nodes that do not exist', () => {
    const machine = { cpus: 3, cpuset: { cpus: '0-1,4', mems: '0' } };
    validate(CONFIG, { CpusetCpus: '1,4', CpusetMems: '0' }, machine);
    const message = /Requested CPUs are not available - requested 0-4, available: 0-1,4/;
    assert.throws(() => validate(CONFIG, { CpusetCpus: '0-4' }, machine), message);
    assert.throws(() => validate(CONFIG, { CpusetMems: '1' }, machine), /Requested memory nodes/);
  });

  it('refuses probes without a pause', () => {
    const of = (Interval: number) => ({ ...CONFIG, Healthcheck: { Test: ['CMD', 'x'], Interval } });
    assert.throws(() => validate(of(999_999), {}, { cpus: 2 }), /Interval .* less than 1ms/);
    for (const right of [0, 1_000_000]) validate(of(right), {}, { cpus: 2 });
    const endless = { ...CONFIG, Healthcheck: { Test: ['CMD', 'x'], Retries: -1 } };
    assert.throws(() => validate(endless, {}, { cpus: 2 }), /Retries .* cannot be negative/);
  });

  it('refuses names that would say more in a file or a path', () => {
    const config = { ...CONFIG, Hostname: 'web\n10.0.0.1 db' };
    assert.throws(() => validate(config, {}, { cpus: 2 }), /invalid hostname format/);
    refuse({ ExtraHosts: ['db'] }, /invalid IP address in add-host/);
    refuse({ ExtraHosts: ['db\ncache:10.0.0.1'] }, /bad format for add-host/);
    refuse({ Dns: ['example.com'] }, /is not an IP address/);
    refuse({ DnsSearch: ['a\nnameserver 10.0.0.1'] }, /is not a valid domain/);
    refuse({ Sysctls: { 'vm.swappiness': '1' } }, /not in a separate kernel namespace/);
    const forHost = { NetworkMode: 'host', Sysctls: { 'net.core.somaxconn': '1' } };
    refuse(forHost, /not allowed in host network namespace/);
    refuse({ CgroupParent: '/a/../..' }, /absolute cgroup path/);
    refuse({ CpusetCpus: '0\n1' }, /for cpuset cpus/);
    const device = { PathOnHost: '/dev/null', PathInContainer: '/dev/x', CgroupPermissions: 'r' };
    refuse({ Devices: [{ ...device, PathInContainer: 'x' }] }, /not an absolute path/);
    refuse({ Devices: [{ ...device, CgroupPermissions: 'all' }] }, /bad mode specified/);
    const ExtraHosts = ['db:10.0.0.1', 'six:::1', 'host:host-gateway'];
    validate(CONFIG, { Devices: [device], ExtraHosts, CpusetCpus: '0-1' }, { cpus: 2 });
  });

  it('tells of a log what its options name', () => {
    const config = {
      ...CONFIG,
      Env: ['A=1=2', 'B=3', 'C'],
      Labels: { x: 'y', 'app.a': '', z: '' },
    };
    const details = (Config: Record<string, string>) =>
      logDetails({ ...record({ LogConfig: { Config } }), config });
    assert.deepEqual(details({ env: 'A,C,D', labels: 'x' }), { A: '1=2', x: 'y' });
    assert.deepEqual(details({ 'env-regex': '^[BC]', 'labels-regex': '^app' }), {
      B: '3',
      'app.a': '',
    });
    assert.deepEqual(details({ tag: '{{.ImageName}}/{{.Name}}' }), { tag: 'x/c' });
    assert.deepEqual(details({ 'max-size': '1m' }), {});
    const withLog = (Config: Record<string, string>) => ({ LogConfig: { Config } });
    refuse(withLog({ tag: '{{.Nothing}}' }), /invalid log option tag: .*"Nothing"/);
    refuse(withLog({ 'env-regex': '(' }), /invalid log option env-regex/);
    refuse(withLog({ colour: 'red' }), /unknown log opt 'colour' for json-file log driver/);
  });
});

describe('names', () => {
  it('are made up until one is free', () => {
    const random = { float: () => 0, bytes: (size: number) => new Uint8Array(size) };
    assert.equal(
      generateName(random, () => false),
      'amber_acorn',
    );
    assert.equal(
      generateName(random, (name) => name === 'amber_acorn'),
      'amber_acorn0',
    );
  });

  it('are checked', () => {
    checkName('web.1-x_y');
    for (const bad of ['', 'a', '-a', 'a b', '/a']) {
      assert.throws(() => checkName(bad), /only \[a-zA-Z0-9\]/);
    }
    checkVolumeName('d');
    assert.throws(() => checkVolumeName('a/b'), /invalid characters for a local volume name/);
  });
});
