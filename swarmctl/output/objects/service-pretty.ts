import type {
  Mount,
  ResourceRequirements,
  ServiceObject,
  UpdateConfig,
} from '../../../common/api/docker/objects.ts';
import { binarySize } from '../../../common/formats/units.ts';
import { releaseFacts } from '../../../common/workloads/release-facts.ts';
import { type Context, print } from '../context.ts';
import { ago } from '../human.ts';
import { escapeLine } from '../text-output.ts';
import { comparisonTable, phaseText, verdictText } from './canary.ts';
import { routesOf } from './routes.ts';

const DECISIONS_SHOWN = 5;

/** `service inspect --pretty`. */
export async function printService(context: Context, service: ServiceObject): Promise<void> {
  const { Spec: spec } = service;
  const container = spec.TaskTemplate.ContainerSpec;
  const placement = spec.TaskTemplate.Placement;
  const lines = [
    `ID:\t\t${service.ID}`,
    `Name:\t\t${spec.Name}`,
    ...listLines(
      'Labels:',
      Object.entries(spec.Labels ?? {}).map(([k, v]) => `${k}=${v}`),
    ),
    ...modeLines(service),
    ...autoscaleLines(service),
    ...listLines('Warnings:', service.Warnings ?? []),
    ...updateStatusLines(service),
    ...releaseLines(service),
    ...canaryLines(service),
    'Placement:',
    ...listLines(' Constraints:', placement?.Constraints ?? []),
    ...listLines(
      ' Preferences:',
      (placement?.Preferences ?? []).map((p) => `spread=${p.Spread.SpreadDescriptor}`),
    ),
    ...(placement?.MaxReplicas ? [` Max Replicas Per Node:\t${placement.MaxReplicas}`] : []),
    ...updateLines('UpdateConfig:', spec.UpdateConfig),
    ...updateLines('RollbackConfig:', spec.RollbackConfig),
    'ContainerSpec:',
    ` Image:\t\t${container?.Image ?? ''}`,
    ...(container?.Args?.length ? [` Args:\t\t${container.Args.join(' ')}`] : []),
    ...(container?.Env?.length ? [` Env:\t\t${container.Env.join(' ')}`] : []),
    ...(container?.Dir ? [` Dir:\t\t${container.Dir}`] : []),
    ...(container?.User ? [` User:\t\t${container.User}`] : []),
    ...listLines('Mounts:', (container?.Mounts ?? []).map(describeMount)),
    ...listLines(
      'Sidecars:',
      (spec.TaskTemplate.Sidecars ?? []).map(
        ({ Name, ContainerSpec }) => `${Name}: ${ContainerSpec?.Image}`,
      ),
    ),
    ...resourceLines(service),
    ...networkLines(service),
    `Endpoint Mode:\t${spec.EndpointSpec?.Mode ?? 'vip'}`,
    ...portLines(service),
    ...listLines('Routes:', [...(await routesOf(spec)).values()]),
  ];
  print(context, lines.join('\n'));
}

function modeLines({ Spec: { Mode } }: ServiceObject): string[] {
  if (Mode?.Global) return ['Service Mode:\tGlobal'];
  if (Mode?.GlobalJob) return ['Service Mode:\tGlobal Job'];
  if (Mode?.ReplicatedJob) {
    return [
      'Service Mode:\tReplicated Job',
      ` Max Concurrent:\t${Mode.ReplicatedJob.MaxConcurrent ?? ''}`,
      ` Total Completions:\t${Mode.ReplicatedJob.TotalCompletions ?? ''}`,
    ];
  }
  return ['Service Mode:\tReplicated', ` Replicas:\t${Mode?.Replicated?.Replicas ?? 1}`];
}

function autoscaleLines({ AutoscaleStatus: status, Sleeping }: ServiceObject): string[] {
  if (!status) return [];
  return [
    'Autoscale:',
    ` Range:\t\t${status.Min}-${status.Max}${Sleeping ? ' (sleeping)' : ''}`,
    ...(status.Limit ? [` Limited:\t${status.Limit.Message}`] : []),
    ...status.Decisions.slice(-DECISIONS_SHOWN).map(
      ({ At, From, To, Reason }) => ` ${ago(At, Date.now())}: ${From} -> ${To}, ${Reason}`,
    ),
  ];
}

function canaryLines({ CanaryStatus: status }: ServiceObject): string[] {
  if (!status) return [];
  const { EndedAt, Header, Results } = status;
  return [
    'Canary:',
    ` State:\t\t${phaseText(status)}`,
    EndedAt ? ` Ended:\t\t${ago(EndedAt, Date.now())}` : ` Header:\t${Header}`,
    ...Results.flatMap((result, index) => [
      ` ${verdictText(status, result, index)}`,
      ...comparisonTable(result),
    ]),
  ];
}

function updateStatusLines({ UpdateStatus: status }: ServiceObject): string[] {
  if (!status?.State) return [];
  return ['UpdateStatus:', ` State:\t\t${status.State}`, ` Message:\t${status.Message ?? ''}`];
}

function releaseLines({ Releases }: ServiceObject): string[] {
  if (!Releases) return [];
  const facts = releaseFacts(Releases, (time) => ago(time, Date.now()));
  return [
    'Releases:',
    ...facts.map(([label, text]) => ` ${`${label}:`.padEnd(7)}\t${escapeLine(text)}`),
  ];
}

function updateLines(title: string, config: UpdateConfig | undefined): string[] {
  if (!config) return [];
  return [
    title,
    ` Parallelism:\t${config.Parallelism ?? 1}`,
    ...(config.Delay ? [` Delay:\t\t${config.Delay / 1e9}s`] : []),
    ` On failure:\t${config.FailureAction ?? 'pause'}`,
    ` Monitoring Period: ${(config.Monitor ?? 0) / 1e9}s`,
    ` Max failure ratio: ${config.MaxFailureRatio ?? 0}`,
    ` Update order:      ${config.Order ?? 'stop-first'}`,
  ];
}

function resourceLines({ Spec }: ServiceObject): string[] {
  const kinds: [string, ResourceRequirements['Limits']][] = [
    [' Reservations:', Spec.TaskTemplate.Resources?.Reservations],
    [' Limits:', Spec.TaskTemplate.Resources?.Limits],
  ];
  const lines = kinds.flatMap(([title, values]) => {
    const shown = [
      ...(values?.NanoCPUs ? [`  CPU:\t\t${values.NanoCPUs / 1e9}`] : []),
      ...(values?.MemoryBytes ? [`  Memory:\t${binarySize(values.MemoryBytes)}`] : []),
      ...(values?.Pids ? [`  PIDs:\t\t${values.Pids}`] : []),
    ];
    return shown.length > 0 ? [title, ...shown] : [];
  });
  return ['Resources:', ...lines];
}

function networkLines({ Spec }: ServiceObject): string[] {
  const networks = (Spec.TaskTemplate.Networks ?? []).map((network) => network.Target);
  return networks.length > 0 ? [`Networks: ${networks.join(' ')} `] : [];
}

function portLines({ Endpoint }: ServiceObject): string[] {
  const ports = Endpoint?.Ports ?? [];
  if (ports.length === 0) return [];
  return [
    'Ports:',
    ...ports.flatMap((port) => [
      ` PublishedPort = ${port.PublishedPort ?? ''}`,
      `  Protocol = ${port.Protocol}`,
      `  TargetPort = ${port.TargetPort}`,
      `  PublishMode = ${port.PublishMode}`,
      ...(port.PreferLocal ? ['  PreferLocal = true'] : []),
      ...(port.ProxyProtocol ? [`  ProxyProtocol = v${port.ProxyProtocol}`] : []),
      ...(port.HostAddresses ? [`  HostAddresses = ${port.HostAddresses.join(', ')}`] : []),
      ...(port.Allow ? [`  Allow = ${port.Allow.join(', ')}`] : []),
    ]),
  ];
}

function describeMount(mount: Mount): string {
  const { Type, Source = '', Target, ReadOnly } = mount;
  return `${Target} from ${Type} ${Source}${ReadOnly ? ' (read-only)' : ''}`;
}

function listLines(title: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [title, ...[...items].sort().map((item) => ` ${item}`)];
}
