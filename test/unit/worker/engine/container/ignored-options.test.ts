import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ignoredOptionWarnings } from '../../../../../worker/engine/container/checks/ignored-options.ts';
import { checkIsolation } from '../../../../../worker/runtime/oci/isolation.ts';
import { parseSecurityOptions } from '../../../../../worker/runtime/oci/security-options.ts';

test('container options without effect are accepted with a warning each', () => {
  const HostConfig = {
    CpuRealtimeRuntime: 1_000,
    StorageOpt: { size: '1G' },
    SecurityOpt: ['label=type:own_t'],
  };
  checkIsolation(HostConfig);
  assert.deepEqual(parseSecurityOptions(HostConfig.SecurityOpt), parseSecurityOptions([]));
  const EndpointsConfig = { lan: { IPAMConfig: { LinkLocalIPs: ['169.254.8.8'] } } };
  const warnings = ignoredOptionWarnings(
    { Image: 'app', HostConfig, NetworkingConfig: { EndpointsConfig } },
    () => false,
  );
  assert.deepEqual(
    warnings.map((warning) => warning.split(' ')[0]),
    ['--cpu-rt-period', '--storage-opt', '--security-opt', '--link-local-ip'],
  );
  const harmless = { SecurityOpt: ['label=disable'], StorageOpt: {} };
  assert.deepEqual(
    ignoredOptionWarnings({ Image: 'app', HostConfig: harmless }, () => false),
    [],
  );
  const onBridge = { Image: 'app', NetworkingConfig: { EndpointsConfig } };
  assert.deepEqual(
    ignoredOptionWarnings(onBridge, () => true),
    [],
  );
  assert.deepEqual(
    ignoredOptionWarnings({ ...onBridge, HostConfig: { NetworkMode: 'none' } }, () => true),
    ['Network lan is ignored: the network mode is none.'],
  );
});
