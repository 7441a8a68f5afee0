import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { HostConfig } from '../../../../worker/engine/types.ts';
import { defaultAppArmorText } from '../../../../worker/runtime/oci/apparmor-default.ts';
import { capabilitiesIn } from '../../../../worker/runtime/oci/capabilities.ts';
import {
  containerSecurity,
  type SecurityFeatures,
} from '../../../../worker/runtime/oci/security.ts';

const FEATURES: SecurityFeatures = {
  capabilities: capabilitiesIn(2n ** 41n - 1n),
  cgroupVersion: 2,
  seccomp: true,
  arch: 'x64',
  kernel: '6.1.0',
  x32: false,
  apparmor: { enabled: false, defaultProfile: '' },
  cpuThrottlePaths: ['/sys/devices/system/cpu/cpu0/thermal_throttle'],
};

const APPARMOR = { apparmor: { enabled: true, defaultProfile: 'swarm-default' } };

const of = (host: HostConfig, features: Partial<SecurityFeatures> = {}) =>
  containerSecurity(host, { ...FEATURES, ...features });

const option = (text: string, features: Partial<SecurityFeatures> = {}, host: HostConfig = {}) =>
  of({ ...host, SecurityOpt: [text] }, features);

describe('security options', () => {
  it('do what they say', () => {
    for (const text of ['no-new-privileges', 'no-new-privileges=true', 'no-new-privileges:1']) {
      assert.equal(option(text).noNewPrivileges, true);
    }
    assert.equal(option('no-new-privileges=false').noNewPrivileges, false);
    assert.equal(option('seccomp=unconfined').seccomp, undefined);
    assert.equal(option('seccomp=builtin').seccomp?.defaultAction, 'SCMP_ACT_ERRNO');
    assert.equal(option('writable-cgroups').writableCgroups, true);
    for (const text of ['label=disable', 'label:disable', 'disable', 'apparmor=unconfined']) {
      assert.deepEqual(option(text), of({}));
    }
  });

  const refused: [string, string, RegExp][] = [
    ['no-new-privileges=maybe', 'SWM_INVALID_ARGUMENT', /must be true or false/],
    ['no-new-privilege', 'SWM_INVALID_ARGUMENT', /invalid --security-opt: "no-new-privilege"/],
    ['systempaths=unconfined', 'SWM_INVALID_ARGUMENT', /invalid --security-opt/],
    ['credentialspec=file://x', 'SWM_INVALID_ARGUMENT', /invalid --security-opt/],
    ['apparmor=', 'SWM_INVALID_ARGUMENT', /invalid --security-opt/],
    ['seccomp=', 'SWM_INVALID_ARGUMENT', /invalid --security-opt/],
    ['seccomp=/etc/passwd', 'SWM_INVALID_ARGUMENT', /Decoding seccomp profile failed/],
    ['apparmor=own', 'SWM_FAILED_PRECONDITION', /"own" cannot be applied: AppArmor is not enabled/],
  ];
  for (const [text, code, message] of refused) {
    it(`are refused when they cannot take effect: ${text}`, () => {
      assert.throws(() => option(text), { code, message });
    });
  }

  it('make cgroups writable only in a private cgroup namespace', () => {
    const needs = /requires a private cgroup namespace/;
    assert.throws(() => option('writable-cgroups', { cgroupVersion: 1 }), needs);
    assert.throws(() => option('writable-cgroups', {}, { CgroupnsMode: 'host' }), needs);
    assert.equal(of({ Privileged: true }).writableCgroups, true);
    assert.equal(option('writable-cgroups=0', {}, { Privileged: true }).writableCgroups, false);
  });

  it('give a privileged container the filter that it asks for', () => {
    const own = JSON.stringify({ defaultAction: 'SCMP_ACT_LOG', syscalls: [] });
    assert.equal(of({ Privileged: true }).seccomp, undefined);
    const { seccomp } = option(`seccomp=${own}`, {}, { Privileged: true });
    assert.equal(seccomp?.defaultAction, 'SCMP_ACT_LOG');
    assert.throws(() => option(`seccomp=${own}`, { seccomp: false }), /seccomp is not enabled/);
    assert.equal(of({}, { seccomp: false }).seccomp, undefined);
  });
});

describe('isolation that this engine does not have', () => {
  const refused: [HostConfig, RegExp][] = [
    [{ Isolation: 'hyperv' }, /invalid isolation 'hyperv'/],
    [{ UsernsMode: 'private' }, /invalid user namespace mode: private/],
    [{ DeviceRequests: [{ Driver: 'tpu' }] }, /could not select device driver "tpu"/],
    [{ DeviceCgroupRules: ['all'] }, /invalid device cgroup rule format/],
  ];
  for (const [host, message] of refused) {
    it(`is refused: ${JSON.stringify(host)}`, () => assert.throws(() => of(host), message));
  }

  it('is not what other clients send by default', () => {
    const Runtime = 'runc';
    const nothing = { DeviceRequests: null, StorageOpt: null, Isolation: 'default' };
    of({ Runtime, UsernsMode: 'host', ...nothing });
  });
});

describe('AppArmor', () => {
  it('protects containers where the kernel has it', () => {
    assert.equal(of({}, APPARMOR).apparmorProfile, 'swarm-default');
    assert.equal(option('apparmor=own', APPARMOR).apparmorProfile, 'own');
    assert.equal(option('apparmor=unconfined', APPARMOR).apparmorProfile, 'unconfined');
    assert.equal(of({ Privileged: true }, APPARMOR).apparmorProfile, 'unconfined');
    assert.equal(option('apparmor=own', APPARMOR, { Privileged: true }).apparmorProfile, 'own');
    const without = { apparmor: { enabled: true, defaultProfile: '' } };
    assert.equal(of({}, without).apparmorProfile, undefined);
  });

  it('has a default profile that builds on what is installed', () => {
    const plain = defaultAppArmorText([]);
    assert.match(plain, /^@\{PROC\}=\/proc\/\nprofile swarm-default /);
    assert.match(plain, /\ndeny mount,\n/);
    assert.match(defaultAppArmorText(['tunables/global']), /^#include <tunables\/global>\n/);
  });
});

describe('paths of the system', () => {
  it('are hidden from a container, or read-only, unless it is told otherwise', () => {
    const usual = of({});
    assert.ok(usual.maskedPaths.includes('/proc/kcore'));
    assert.ok(usual.maskedPaths.includes('/sys/devices/system/cpu/cpu0/thermal_throttle'));
    assert.ok(usual.readonlyPaths.includes('/proc/sys'));
    const own = of({ MaskedPaths: ['/proc/own'], ReadonlyPaths: [] });
    assert.deepEqual([own.maskedPaths, own.readonlyPaths], [['/proc/own'], []]);
    const privileged = of({ Privileged: true });
    assert.deepEqual([privileged.maskedPaths, privileged.readonlyPaths], [[], []]);
  });
});
