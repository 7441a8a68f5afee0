import { image } from '../../e2e/lab.ts';
import {
  isBind,
  type Mount,
  NEVER,
  type Operation,
  STACK,
  type StackFile,
  type Workload,
} from './steps.ts';

// In all of these, `dir` is the directory with the program and the journal.

const COMMAND = ['sh', '/model/program'];

export function composeFile({ services, version, order }: StackFile, dir: string): string {
  const deploy = { update_config: { order, monitor: '500ms' }, restart_policy: { delay: '1s' } };
  const serviceOf = (workload: Workload) => ({
    image: image('busybox'),
    command: COMMAND,
    environment: [...environment(workload), `VERSION=${version}`],
    volumes: [`${dir}:/model:ro`, ...workload.mounts.map(volumeLine)],
    ...(workload.isCron
      ? { deploy: { mode: 'replicated-job', labels: { 'swarm.cron.schedule': NEVER } } }
      : { deploy }),
  });
  const mounts = services
    .flatMap((workload) => workload.mounts)
    .filter((mount) => !mount.isAnonymous && !isBind(mount));
  return JSON.stringify({
    services: Object.fromEntries(services.map((each) => [keyOf(each.name), serviceOf(each)])),
    volumes: Object.fromEntries(mounts.map(({ volume }) => [keyOf(volume), { name: volume }])),
  });
}

function volumeLine(mount: Mount, index: number): string {
  const { volume, isAnonymous, isReadOnly } = mount;
  if (isAnonymous) return `/data/${index}`;
  return `${isBind(mount) ? volume : keyOf(volume)}:/data/${index}:${modeOf(isReadOnly)}`;
}

/** The key of a service or a volume in the Compose file. */
export function keyOf(name: string): string {
  return name.slice(STACK.length + 1).replace(/-.*/, '');
}

/** The arguments of `service create`. */
export function serviceArguments(workload: Workload, dir: string): string[] {
  const mode = workload.isCron
    ? ['--mode=cron', `--schedule=${NEVER}`]
    : ['--restart-delay=1s', '--update-monitor=500ms'];
  return [
    `--name=${workload.name}`,
    ...mode,
    ...containerArguments(workload.mounts, environment(workload), dir),
  ];
}

/** The arguments of `stack run`. */
export function oneOffArguments({
  service,
  command,
  job,
}: Extract<Operation, { kind: 'run' }>): string[] {
  const env = [`JOB=${job}`, 'ROUNDS=8'].map((variable) => `--env=${variable}`);
  return [
    '-d',
    '--rm',
    ...env,
    keyOf(service),
    ...(command === 'own' ? [] : [...COMMAND, 'migrate']),
  ];
}

/** The arguments of `run`. */
export function standaloneArguments(hostname: string, volume: string, dir: string): string[] {
  return containerArguments([{ volume }], [`HOST=${hostname}`, `VOLUMES=${volume}:rw`], dir);
}

function containerArguments(mounts: readonly Mount[], env: readonly string[], dir: string) {
  return [
    ...env.map((variable) => `--env=${variable}`),
    `--mount=type=bind,src=${dir},dst=/model,ro`,
    ...mounts.map(
      ({ volume, isReadOnly }, index) =>
        `--mount=src=${volume},dst=/data/${index}${isReadOnly ? ',ro' : ''}`,
    ),
    image('busybox'),
    ...COMMAND,
  ];
}

function environment({ mounts, isCron }: Workload): string[] {
  const volumes = mounts.map(({ volume, isReadOnly }) => `${volume}:${modeOf(isReadOnly)}`);
  return [
    'TASK={{.Task.Name}}',
    'SERVICE={{.Service.Name}}',
    'HOST={{.Node.Hostname}}',
    `VOLUMES=${volumes.join(' ')}`,
    isCron ? 'ROUNDS=2' : 'SLOT={{.Task.Slot}}',
  ];
}

function modeOf(isReadOnly: boolean | undefined): string {
  return isReadOnly ? 'ro' : 'rw';
}
