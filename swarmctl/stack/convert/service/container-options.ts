/** Container settings that Docker's service spec lacks, and that we store as service options. */
import { isCdiName } from '../../../../common/docker/containers/devices.ts';
import { optionValues, withOption } from '../../../../common/workloads/options/labels.ts';
import type { ServiceOptionName } from '../../../../common/workloads/options/table.ts';
import type { BlkioLimit, DeviceRequest, Mapping, Service } from '../../../compose/project.ts';
import type { Report } from '../report.ts';
import type { ServiceScope } from '../scope.ts';
import { nonEmpty } from '../values.ts';

const SCALARS = {
  cgroup: 'cgroupns',
  cgroup_parent: 'cgroup-parent',
  cpu_period: 'cpu-period',
  cpu_quota: 'cpu-quota',
  cpu_shares: 'cpu-shares',
  cpuset: 'cpuset-cpus',
  domainname: 'domainname',
  ipc: 'ipc',
  oom_kill_disable: 'oom-kill-disable',
  pid: 'pid',
  privileged: 'privileged',
  runtime: 'runtime',
  shm_size: 'shm-size',
  uts: 'uts',
} as const satisfies Partial<Record<keyof Service, ServiceOptionName>>;

const THROTTLES = {
  device_read_bps: 'device-read-bps',
  device_read_iops: 'device-read-iops',
  device_write_bps: 'device-write-bps',
  device_write_iops: 'device-write-iops',
} as const;

type Setting = readonly [
  ServiceOptionName,
  readonly (string | number | boolean | undefined)[],
  Report,
];

/** Adds the service's options to its container labels. A list extends one that `labels` has. */
export function withContainerOptions(scope: ServiceScope, labels: Mapping): Mapping {
  let result = labels;
  for (const [name, given, report] of settings(scope)) {
    // 0, -1 and false are Compose's ways to ask for the default.
    const values = given.filter((value) => value && value !== -1).map(String);
    if (values.length === 0) continue;
    const before = name === 'device' ? optionValues(result, name) : [];
    result = report.attempt(() => withOption(result, name, [...before, ...values])) ?? result;
  }
  return result;
}

function* settings({ service, report }: ServiceScope): Iterable<Setting> {
  for (const [key, name] of Object.entries(SCALARS)) {
    yield [name, [service[key as keyof typeof SCALARS]], report.at(key)];
  }
  const { annotations = {}, blkio_config: blkio = {}, devices = [], network_mode } = service;
  if (network_mode === 'none') yield ['network-mode', ['none'], report.at('network_mode')];
  yield ['post-start', [hooksValue(service.post_start)], report.at('post_start')];
  yield ['pre-stop', [hooksValue(service.pre_stop)], report.at('pre_stop')];
  yield [
    'annotation',
    Object.entries(annotations).map((pair) => pair.join('=')),
    report.at('annotations'),
  ];
  yield ['device-cgroup-rule', service.device_cgroup_rules ?? [], report.at('device_cgroup_rules')];
  const mappings = devices.map(({ source, target, permissions }) =>
    isCdiName(source) ? source : `${source}:${target || source}:${permissions || 'rwm'}`,
  );
  yield ['device', mappings, report.at('devices')];

  const io = report.at('blkio_config');
  const weights = (blkio.weight_device ?? []).map(({ path, weight }) => `${path}:${weight}`);
  yield ['blkio-weight', [blkio.weight], io.at('weight')];
  yield ['blkio-weight-device', weights, io.at('weight_device')];
  for (const [key, name] of Object.entries(THROTTLES)) {
    const limits: BlkioLimit[] = blkio[key as keyof typeof THROTTLES] ?? [];
    yield [name, limits.map(({ path, rate }) => `${path}:${rate}`), io.at(key)];
  }

  const reserved = report.at('deploy', 'resources', 'reservations', 'devices');
  yield* gpuSettings([
    ...(service.gpus ?? []).map((one, index) => [one, report.at('gpus', index)] as const),
    ...(service.deploy?.resources?.reservations?.devices ?? []).map(
      (one, index) => [one, reserved.at(index)] as const,
    ),
  ]);
}

function hooksValue(hooks: Service['post_start'] = []): string | undefined {
  const list = hooks.map(({ command, user, privileged, working_dir, environment = {} }) => ({
    command,
    user: user || undefined,
    privileged: privileged || undefined,
    working_dir: working_dir || undefined,
    environment: nonEmpty(
      Object.entries(environment)
        .flatMap(([name, value]) => (value === null ? [] : `${name}=${value}`))
        .sort(),
    ),
  }));
  return list.length > 0 ? JSON.stringify(list) : undefined;
}

function* gpuSettings(requests: readonly (readonly [DeviceRequest, Report])[]): Iterable<Setting> {
  let hasGpus = false;
  for (const [
    { capabilities = [], count = -1, device_ids: ids = [], driver },
    report,
  ] of requests) {
    if (report.at('driver').oneOf(driver || undefined, ['nvidia', 'amd', 'cdi']) === 'cdi') {
      yield ['device', ids, report];
    } else if (!driver && capabilities.length > 0 && !capabilities.includes('gpu')) {
      report
        .at('capabilities')
        .refuse('only GPUs can be requested: list other devices in `devices`');
    } else if (hasGpus) {
      report.refuse('a service has one GPU request: list several GPUs in its `device_ids`');
    } else {
      hasGpus = true;
      yield ['gpus', [ids.length > 0 ? `device=${ids}` : count < 0 ? 'all' : count], report];
    }
  }
}
