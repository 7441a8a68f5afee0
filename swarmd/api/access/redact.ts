// What a caller who is not an admin does not see of each shape of response.
import { isAllowed, type Right } from '../../../common/access.ts';
import { STACK_LABEL, type StackObject } from '../../../common/docker/api-stack.ts';
import type * as Api from '../../../common/docker/api-types.ts';
import { withoutCheckOutput } from '../../../common/docker/task-errors.ts';
import type { Diagnosis, Finding } from '../../../common/findings.ts';
import { stackOf } from '../../../manager/index.ts';
import { HIDDEN } from '../convert/stack-changes.ts';
import type { ResponseFilter } from '../http/response-filter.ts';
import type { Access } from './access.ts';
import { taskOfContainer } from './container-task.ts';

type Edit = (value: unknown) => unknown;
type Labelled = { readonly Labels?: Readonly<Record<string, string>> | null };

/** The caller of a request, and the store in which its objects' stacks are found. */
interface Reader extends Pick<Access, 'caller' | 'node'> {
  /** The object that the URL names. */
  readonly ref: string;
}

const hide: Edit = (value) => (value === '' ? '' : HIDDEN);
const drop: Edit = () => undefined;
const envEntry = text((entry) => entry.replace(/=.*/s, `=${HIDDEN}`));
const checkOutput = everyText(withoutCheckOutput);
const urlCredentials = everyText((url) => url.replace(/\/\/[^/]*@/, `//${HIDDEN}@`));

const mounts = at('Mounts.*.VolumeOptions.DriverConfig.Options.*', hide);
const taskSpec = all(
  at('ContainerSpec', all(at('Env.*', envEntry), mounts)),
  at('LogDriver.Options.*', hide),
);
const serviceSpec = at('TaskTemplate', taskSpec);
const serviceSpecs = all(at('Spec', serviceSpec), at('PreviousSpec', serviceSpec));
const containerConfig = all(
  at('Config.Env.*', envEntry),
  at('HostConfig', all(at('LogConfig.Config.*', hide), mounts)),
);
const clusterSpec = all(
  at('TaskDefaults.LogDriver.Options.*', hide),
  at('CAConfig.ExternalCAs.*', all(at('URL', urlCredentials), at('Options.*', hide))),
);
const volume = at('Options.*', hide);
const execCommand = text((action) => action.replace(/^(exec_\w+): .*/s, `$1: ${HIDDEN}`));
const findingLogs = all(at('logs', drop), at('logsError', drop), checkOutput);

/** Specs are for those who may deploy them, and output is for those who may read logs. */
const SHAPES = {
  service(service: Api.ServiceObject, reader: Reader) {
    const stack = labelOf(service.Spec);
    return all(
      unless(reader, 'deploy', stack, serviceSpecs),
      unless(reader, 'logs', stack, at('UpdateStatus', checkOutput)),
    )(service);
  },
  task(task: Api.TaskObject, reader: Reader) {
    const stack = storedStack(reader, 'task', task.ID);
    return all(
      unless(reader, 'deploy', stack, at('Spec', taskSpec)),
      unless(reader, 'logs', stack, at('Status', checkOutput)),
    )(task);
  },
  container(container: { Name: string; Config?: Labelled }, reader: Reader) {
    const name = container.Name.slice(container.Name.lastIndexOf('/') + 1);
    const labels = container.Config?.Labels ?? {};
    const task = reader.node.manager?.readLocal((tx) => taskOfContainer(tx, { name, labels }));
    const stack = task && stackOf('task', task);
    return all(
      task ? unless(reader, 'deploy', stack, containerConfig) : containerConfig,
      unless(reader, 'logs', stack, at('State.Health.Log.*.Output', hide)),
    )(container);
  },
  file: (file: { Spec: Labelled }, reader: Reader) =>
    unless(
      reader,
      'deploy',
      labelOf(file.Spec),
      at('Spec', all(at('Data', drop), at('Driver.Options.*', hide))),
    )(file),
  stack: (stack: StackObject, reader: Reader) =>
    unless(reader, 'logs', stack.Name, checkOutput)(stack),
  // The changes of a revision hide their values from everybody.
  revision: (revision: object, reader: Reader) =>
    unless(reader, 'logs', reader.ref, at('Message', checkOutput))(revision),
  job: (job: { ID: string }, reader: Reader) =>
    unless(reader, 'logs', storedStack(reader, 'service', job.ID), checkOutput)(job),
  diagnosis: (diagnosis: Diagnosis, reader: Reader) =>
    all(
      at('status', checkOutput),
      at('findings.*', (finding) => {
        const stack = storedStack(reader, 'task', (finding as Finding).task?.id ?? '');
        return unless(reader, 'logs', stack, findingLogs)(finding);
      }),
    )(diagnosis),
  event: all(at('Action', execCommand), at('status', execCommand), at('Actor', checkOutput)),
  alert: checkOutput,
  swarm: all(at('JoinTokens.*', hide), at('Spec', clusterSpec)),
  info: all(at('Swarm.Cluster.Spec', clusterSpec), at('RegistryConfig', urlCredentials)),
  image: all(at('Config.Env.*', envEntry), at('ContainerConfig.Env.*', envEntry)),
  // The command of a layer has the values of ENV and of build arguments.
  layer: at('CreatedBy', hide),
  volume,
  volumes: all(at('Volumes.*', volume), at('VolumeUsage.Items.*', volume)),
} satisfies Record<string, (value: never, reader: Reader) => unknown>;

export type Shape = keyof typeof SHAPES;

/** Redacts an object of that shape, or a list of them. It never changes its argument. */
export function redactor(
  shape: Shape,
  { caller, node }: Pick<Access, 'caller' | 'node'>,
  ref = '',
): ResponseFilter {
  const redact = SHAPES[shape] as (value: unknown, reader: Reader) => unknown;
  const one = (value: unknown) => redact(value, { caller, node, ref });
  return (value) => (Array.isArray(value) ? value.map(one) : one(value));
}

export function redactServiceSpec(spec: Api.ServiceSpec): Api.ServiceSpec {
  return serviceSpec(spec) as Api.ServiceSpec;
}

function unless({ caller }: Reader, right: Right, stack: string | undefined, edit: Edit): Edit {
  return isAllowed(caller, right, stack) ? (value) => value : edit;
}

function labelOf({ Labels }: Labelled): string | undefined {
  return Labels?.[STACK_LABEL];
}

function storedStack({ node }: Reader, kind: 'service' | 'task', id: string): string | undefined {
  const object = node.manager?.readLocal((tx) => tx.get(kind, id));
  return object && stackOf(kind, object);
}

/** Applies `edit` to what is at a dotted path, in which `*` is every element or value. */
function at(path: string, edit: Edit): Edit {
  return path.split('.').reduceRight<Edit>(
    (inner, key) => (value) => {
      if (key === '*') return mapChildren(value, inner);
      const child = (value as Record<string, unknown> | null | undefined)?.[key];
      return child === undefined ? value : { ...(value as object), [key]: inner(child) };
    },
    edit,
  );
}

function mapChildren(value: unknown, edit: Edit): unknown {
  if (Array.isArray(value)) return value.map((child) => edit(child));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, edit(child)]));
}

function all(...edits: Edit[]): Edit {
  return (value) => edits.reduce((result, edit) => edit(result), value);
}

function text(edit: (value: string) => string): Edit {
  return (value) => (typeof value === 'string' ? edit(value) : value);
}

function everyText(edit: (value: string) => string): Edit {
  const visit: Edit = (value) =>
    typeof value === 'string' ? edit(value) : mapChildren(value, visit);
  return visit;
}
