// The flag and the Compose key of each setting that advice names.

import type { ComposeEdit } from '../api/health/remedies.ts';
import { shellWord } from '../base/text.ts';
import { RESPONSE_TIMEOUT_LABEL } from '../edge/routes/response-timeout.ts';
import { ROUTES_LABEL } from '../edge/routes/route.ts';
import { CRON_LABELS } from '../formats/cron/labels.ts';
import { LISTEN_TIMEOUT_LABEL } from '../workloads/labels/listen-timeout.ts';
import { optionLabel } from '../workloads/options/labels.ts';
import { AUTOSCALE_LABEL, CANARY_LABEL } from '../workloads/policies/labels.ts';
import type { FileEntry, Subject } from './subject.ts';

type Path = readonly string[];

export interface SettingRow {
  readonly flag: string;
  /** Below the service's key. */
  readonly path: Path;
  /** The label or older key behind `path`, for the `docker` CLI. */
  readonly portable?: Path;
  /** Another key for the same setting, which conflicts with `path` or overrides it. */
  readonly rival?: Path;
  /** A change to a task or a container replaces the tasks. A sidecar has its own container settings. */
  readonly of: 'service' | 'task' | 'container';
  readonly placeholder: string;
}

const label = (key: string): Path => ['deploy', 'labels', key];

function row(
  of: SettingRow['of'],
  usage: string,
  path: string | Path,
  others: Pick<SettingRow, 'portable' | 'rival'> = {},
): SettingRow {
  const [flag = '', placeholder = ''] = usage.split(' ');
  return {
    of,
    flag,
    placeholder,
    path: typeof path === 'string' ? path.split('.') : path,
    ...others,
  };
}

function cron(usage: string, key: string, name: string): SettingRow {
  return row('service', usage, `x-swarm.cron.${key}`, { portable: label(name) });
}

function resource(usage: string, key: string, rival?: string): SettingRow {
  return row('container', usage, `deploy.resources.${key}`, rival ? { rival: [rival] } : {});
}

/** The settings with one value. */
export type Scalar =
  | 'response-timeout'
  | 'listen-timeout'
  | 'update-order'
  | 'replicas'
  | 'canary'
  | 'autoscale'
  | 'schedule'
  | 'timezone'
  | 'overlap'
  | 'run-timeout'
  | 'catch-up'
  | 'replicas-per-node'
  | 'restart'
  | 'image'
  | 'health-start-period'
  | 'post-start-timeout'
  | 'stop-grace-period'
  | 'memory-limit'
  | 'cpu-limit'
  | 'memory-reservation'
  | 'cpu-reservation';

export type Setting = Scalar | 'mode' | 'routes' | 'ports' | 'constraints' | 'mounts' | 'networks';

export const SETTINGS: Readonly<Record<Setting, SettingRow>> = {
  'response-timeout': row(
    'service',
    '--update-response-timeout DURATION',
    label(RESPONSE_TIMEOUT_LABEL),
  ),
  'listen-timeout': row('service', '--update-listen-timeout DURATION', label(LISTEN_TIMEOUT_LABEL)),
  'update-order': row('service', '--update-order ORDER', 'deploy.update_config.order'),
  replicas: row('service', '--replicas COUNT', 'deploy.replicas', { rival: ['scale'] }),
  canary: row('service', '--canary POLICY', 'x-canary', { portable: label(CANARY_LABEL) }),
  autoscale: row('service', '--autoscale POLICY', 'x-autoscale', {
    portable: label(AUTOSCALE_LABEL),
  }),
  schedule: cron('--schedule SCHEDULE', 'schedule', CRON_LABELS.schedule),
  timezone: cron('--timezone ZONE', 'timezone', CRON_LABELS.timezone),
  overlap: cron('--overlap POLICY', 'overlap', CRON_LABELS.overlap),
  'run-timeout': cron('--timeout DURATION', 'timeout', CRON_LABELS.timeout),
  'catch-up': cron('--catch-up POLICY', 'catch_up', CRON_LABELS.catchUp),
  'replicas-per-node': row(
    'service',
    '--replicas-max-per-node COUNT',
    'deploy.placement.max_replicas_per_node',
  ),
  restart: row('container', '--restart-condition CONDITION', 'restart', {
    portable: ['deploy', 'restart_policy', 'condition'],
    rival: ['deploy', 'restart_policy'],
  }),
  image: row('container', '--image IMAGE', 'image'),
  'health-start-period': row(
    'container',
    '--health-start-period DURATION',
    'healthcheck.start_period',
  ),
  'post-start-timeout': row(
    'container',
    '--post-start-timeout DURATION',
    'x-swarm.post_start_timeout',
    {
      portable: ['labels', optionLabel('post-start-timeout')],
    },
  ),
  'stop-grace-period': row('container', '--stop-grace-period DURATION', 'stop_grace_period'),
  'memory-limit': resource('--limit-memory SIZE', 'limits.memory', 'mem_limit'),
  'cpu-limit': resource('--limit-cpu CPUS', 'limits.cpus', 'cpus'),
  'memory-reservation': resource('--reserve-memory SIZE', 'reservations.memory', 'mem_reservation'),
  'cpu-reservation': resource('--reserve-cpu CPUS', 'reservations.cpus'),
  mode: row('service', '--mode', 'deploy.mode'),
  routes: row('service', '--route', 'x-routes', { portable: label(ROUTES_LABEL) }),
  ports: row('task', '--publish', 'ports'),
  constraints: row('service', '--constraint', 'deploy.placement.constraints'),
  mounts: row('container', '--mount', 'volumes'),
  networks: row('task', '--network', 'networks'),
};

/** The setting's path below the service's key, in the form that this file takes. */
export function keyIn({ isDocker, literalLabels }: FileEntry, setting: Setting): Path {
  const { path, portable } = SETTINGS[setting];
  // `x-swarm.cron` requires its schedule, so a job's other settings go where that is.
  const name = path[1] === 'cron' ? CRON_LABELS.schedule : portable?.at(-1);
  return portable && (isDocker || literalLabels.includes(name ?? '')) ? portable : path;
}

/** The mapping that has the setting. A pre-start step inherits all but its image from its service. */
export function ownerIn(
  file: FileEntry,
  { sidecar }: Subject,
  setting: Setting,
): ComposeEdit['path'] {
  if (file.step !== undefined && setting === 'image')
    return ['services', file.key, 'pre_start', file.step];
  return ['services', (SETTINGS[setting].of === 'container' && sidecar) || file.key];
}

/** `--mount` for a plain service, and `services.web.volumes` for a stack's. */
export function settingName(subject: Subject, setting: Setting): string {
  const { file } = subject;
  if (!file) return SETTINGS[setting].flag;
  return [...ownerIn(file, subject, setting), ...keyIn(file, setting)]
    .map((part) => (`${part}`.includes('.') ? `"${part}"` : part))
    .join('.');
}

/** Adds an entry to a list of a service that may be a stack's. */
export function forAnyService(
  setting: 'routes' | 'ports' | 'networks',
  entry: string,
  service = 'SERVICE',
): string {
  const { flag, path } = SETTINGS[setting];
  const args = `${flag}-add ${shellWord(entry)} ${service}`;
  return `"swarmctl service update ${args}", or for a stack's service put it under ${path.join('.')} in the Compose file and deploy again`;
}

/** For a refused request, which the user repeats with this change. */
export function withoutPolicy(subject: Subject, policy: 'canary' | 'autoscale'): string {
  const name = settingName(subject, policy);
  return `remove the ${policy} policy (${subject.file ? name : `"${name} none"`})`;
}
