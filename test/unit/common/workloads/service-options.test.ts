import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  changeOptionList,
  checkOptionValue,
  hostOptions,
  optionSettings,
  optionsIn,
  withOption,
} from '../../../../common/workloads/options/labels.ts';
import {
  type ContainerSettings,
  SERVICE_OPTION_NAMES,
  type ServiceOptionName,
} from '../../../../common/workloads/options/table.ts';
import {
  type SecurityFields,
  withoutSecurityOption,
  withSecurityOption,
} from '../../../../swarmctl/service/spec/security.ts';

const DISK = '/dev/disk/by-path/pci-0000:00:1f.2';
const rate = (Rate: number) => [{ Path: DISK, Rate }];

const CASES: Record<ServiceOptionName, [valid: string, effect: ContainerSettings, bad: string]> = {
  annotation: ['a=b=c', { Annotations: { a: 'b=c' } }, 'swarm.reserved-devices=x'],
  'api-socket': ['deployer:shop,blog', {}, 'root'],
  'blkio-weight': ['10', { BlkioWeight: 10 }, '9'],
  'blkio-weight-device': [`${DISK}:20`, { BlkioWeightDevice: [{ Path: DISK, Weight: 20 }] }, DISK],
  'cgroup-parent': ['a.slice', { CgroupParent: 'a.slice' }, '/a/../..'],
  cgroupns: ['host', { CgroupnsMode: 'host' }, 'hots'],
  'cpu-period': ['5000', { CpuPeriod: 5000 }, '999'],
  'cpu-quota': ['2000', { CpuQuota: 2000 }, '1e4'],
  'cpu-shares': ['512', { CpuShares: 512 }, '262145'],
  'cpuset-cpus': ['0-2,7', { CpusetCpus: '0-2,7' }, '2-0'],
  'cpuset-mems': ['0', { CpusetMems: '0' }, 'all'],
  device: [
    '/dev/a:r',
    { Devices: [{ PathOnHost: '/dev/a', PathInContainer: '/dev/a', CgroupPermissions: 'r' }] },
    '/dev/a,b',
  ],
  'device-cgroup-rule': ['c 1:* r', { DeviceCgroupRules: ['c 1:* r'] }, 'c 1 r'],
  'device-read-bps': [`${DISK}:1k`, { BlkioDeviceReadBps: rate(1024) }, 'sda:1k'],
  'device-read-iops': [`${DISK}:1`, { BlkioDeviceReadIOps: rate(1) }, `${DISK}:1k`],
  'device-write-bps': [`${DISK}:2k`, { BlkioDeviceWriteBps: rate(2048) }, `${DISK}:0`],
  'device-write-iops': [`${DISK}:2`, { BlkioDeviceWriteIOps: rate(2) }, `${DISK}:-1`],
  domainname: ['example.org', { Domainname: 'example.org' }, 'a\nb'],
  gpus: ['all', { DeviceRequests: [{ Count: -1, Capabilities: [['gpu']] }] }, 'some'],
  ipc: ['none', { IpcMode: 'none' }, 'container:other'],
  'network-mode': ['none', { NetworkMode: 'none' }, 'host'],
  'oom-kill-disable': ['true', { OomKillDisable: true }, 'maybe'],
  pid: ['host', { PidMode: 'host' }, 'container:other'],
  'post-start': ['[ -e /a ] || touch /a', {}, '[{"command":[]}]'],
  'post-start-timeout': ['90s', {}, '2h'],
  'pre-stop': ['[{"command":["a"],"user":"b"}]', {}, '[{"command":["a"],"usr":"b"}]'],
  privileged: ['true', { Privileged: true }, 'ture'],
  runtime: ['io.containerd.kata.v2', { Runtime: 'io.containerd.kata.v2' }, '/bin/runc'],
  'security-opt': ['systempaths=unconfined', { MaskedPaths: [], ReadonlyPaths: [] }, 'seccomp=x'],
  'shm-size': ['1m', { ShmSize: 1024 * 1024 }, '9999p'],
  uts: ['host', { UTSMode: 'host' }, 'private'],
};

test('every option has its effect only when enabled, and refuses a bad value', () => {
  for (const name of SERVICE_OPTION_NAMES) {
    const [valid, effect, bad] = CASES[name];
    const labels = withOption({}, name, [valid]);
    assert.deepEqual(optionSettings({ labels, enabledOptions: optionsIn(labels) }), effect);
    assert.deepEqual(optionSettings({ labels, enabledOptions: [] }), {});
    assert.throws(() => checkOptionValue(name, bad), { code: 'SWM_INVALID_ARGUMENT' }, name);
    assert.throws(() => checkOptionValue(name, '1'.repeat(5_000)), /over the limit/);
  }
});

test('whether an option reaches the host can depend on its value', () => {
  const labels = (ipc: string, privileged: string) => ({
    'swarm.container.ipc': ipc,
    'swarm.container.privileged': privileged,
    'swarm.container.shm-size': '1g',
  });
  assert.deepEqual(hostOptions(labels('private', 'false')), []);
  assert.deepEqual(hostOptions(labels(' host', 'Yes')), ['ipc', 'privileged']);
});

test('an added list entry replaces one with the same key, and a removal needs only the key', () => {
  const labels = { a: 'b', 'swarm.devices': '/dev/a:/dev/x,vendor.com/gpu=0' };
  const change = (added: string[], removed: string[]) =>
    changeOptionList(labels, 'device', added, removed);
  assert.equal(change(['/dev/a:r'], [])['swarm.devices'], 'vendor.com/gpu=0,/dev/a:r');
  assert.deepEqual(change([], ['/dev/a', 'vendor.com/gpu=0']), { a: 'b' });
  assert.throws(() => change([], ['/dev/x']), /has no device \/dev\/x/);
  const limited = withOption({}, 'device-read-bps', [`${DISK}:1.5m`]);
  assert.deepEqual(changeOptionList(limited, 'device-read-bps', [], [DISK]), {});
});

test("security options use Docker's fields where they exist, and a label otherwise", () => {
  const apply = (...options: string[]) =>
    JSON.parse(JSON.stringify(options.reduce<SecurityFields>(withSecurityOption, {})));
  assert.deepEqual(apply('no-new-privileges:true', 'seccomp={}', 'apparmor:mine'), {
    Privileges: { NoNewPrivileges: true, Seccomp: { Mode: 'custom', Profile: 'e30=' } },
    Labels: { 'swarm.container.security-opt': 'apparmor=mine' },
  });
  assert.deepEqual(apply('apparmor=mine', 'apparmor=unconfined'), {
    Privileges: { AppArmor: { Mode: 'disabled' } },
    Labels: {},
  });
  const removed = withoutSecurityOption<SecurityFields>(
    apply('writable-cgroups'),
    'writable-cgroups',
  );
  assert.deepEqual(removed, { Labels: {} });
  assert.throws(() => apply('secomp=unconfined'), { hint: 'Did you mean seccomp?' });
});
