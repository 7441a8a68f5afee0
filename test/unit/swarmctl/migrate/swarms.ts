// Builds the planner's inputs: a source of `old-1` and `old-2`, and a target of `new-1` and `new-2`.

import type {
  Mount,
  NodeObject,
  ServiceObject,
  ServiceSpec,
  TaskObject,
  TaskTemplate,
} from '../../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import type {
  Choices,
  Container,
  Source,
  Target,
  Volume,
} from '../../../../swarmctl/cluster/migrate/model.ts';
import { planLines } from '../../../../swarmctl/cluster/migrate/plan/lines.ts';
import { planImport } from '../../../../swarmctl/cluster/migrate/plan/plan.ts';

const META = { Version: { Index: 1 }, CreatedAt: '2025-01-01T00:00:00Z', UpdatedAt: '' };

export function node(name: string, Labels: Record<string, string> = {}): NodeObject {
  return {
    ...META,
    ID: `id-${name}`,
    Spec: { Labels, Role: name.endsWith('1') ? 'manager' : 'worker', Availability: 'active' },
    Description: {
      Hostname: name,
      Platform: { Architecture: 'x86_64', OS: 'linux' },
      Resources: {},
      Engine: {},
    },
    Status: { State: 'ready', Addr: '192.0.2.1' },
  };
}

export const mount = (Source: string, Type = 'volume'): Mount => ({
  Type,
  Source,
  Target: '/data',
});
export const volume = (Name: string, fields: Partial<Volume> = {}): Volume => ({
  Name,
  Driver: 'local',
  ...fields,
});

/** The part of `Name` before an underscore is its stack. */
export function service(
  Name: string,
  Mounts: readonly Mount[] = [],
  fields: Partial<ServiceSpec> = {},
  template: TaskTemplate = {},
): ServiceObject {
  const [stack = '', key] = Name.split('_');
  const TaskTemplate = { ContainerSpec: { Image: 'app', Mounts }, ...template };
  const Labels: Record<string, string> = key ? { [STACK_LABEL]: stack } : {};
  return {
    ...META,
    ID: Name,
    Spec: { Labels, Mode: { Replicated: { Replicas: 1 } }, TaskTemplate, ...fields, Name },
  };
}

export function task(ServiceID: string, host: string, Slot = 1, State = 'running'): TaskObject {
  const ID = `${ServiceID}.${Slot}.${host}`;
  const Status = {
    Timestamp: '',
    State,
    ContainerStatus: { ContainerID: ID, PID: 1, ExitCode: 0 },
  };
  return {
    ...META,
    ID,
    ServiceID,
    Slot,
    NodeID: `id-${host}`,
    Spec: {},
    Status,
    DesiredState: State === 'running' ? State : 'shutdown',
  };
}

/** Both source nodes have all of these. */
export function engines(
  volumes: readonly Volume[],
  containers: readonly Container[] = [],
): Source['engines'] {
  return new Map(['id-old-1', 'id-old-2'].map((id) => [id, { volumes, containers }]));
}

export function swarms(
  source: Partial<Source>,
  target: Partial<Target> = {},
  choices: Partial<Choices> = {},
): [Source, Target, Choices] {
  const swarm = (ID: string) => ({
    cluster: { ID },
    nodes: [node(`${ID}-1`), node(`${ID}-2`)],
    services: [],
    networks: [],
    secret: [],
    config: [],
  });
  return [
    {
      ...swarm('old'),
      tasks: [],
      engines: engines([]),
      unreachable: new Map(),
      images: new Map(),
      ...source,
    },
    {
      ...swarm('new'),
      volumes: [],
      records: new Map(),
      pullable: new Map(source.services?.map(({ ID }) => [ID, 'app'])),
      ...target,
    },
    {
      stack: [],
      service: [],
      exclude: [],
      node: [],
      volume: [],
      useExisting: [],
      skipData: [],
      start: true,
      stopSource: true,
      ...choices,
    },
  ];
}

export function plan(...parts: Parameters<typeof swarms>) {
  const result = planImport(...swarms(...parts));
  const [batch] = result.batches;
  const copies = batch?.copies.map(({ action, from, to }) => `${action} ${from.text} ${to.text}`);
  return {
    ...result,
    batch,
    copies,
    spec: batch?.services[0]?.spec,
    text: planLines(result, true).join('\n'),
  };
}
