// The flags of `service create` and `service update` that come from the table of service options.

import { type Command, InvalidArgumentError } from 'commander';
import type {
  ContainerSpec,
  ServiceSpec,
  TaskTemplate,
} from '../../../common/api/docker/objects.ts';
import { compact } from '../../../common/base/compact.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import {
  changeOptionList,
  checkOptionValue,
  withOption,
} from '../../../common/workloads/options/labels.ts';
import {
  SERVICE_OPTION_NAMES,
  SERVICE_OPTIONS,
  type ServiceOptionName,
} from '../../../common/workloads/options/table.ts';
import { oneOf } from '../../../common/workloads/options/values.ts';
import { parseSwap, securityOption } from '../../options/container-values.ts';
import { collect, collectParsed, parseInteger } from '../../options/parse.ts';
import { withoutSecurityOption, withSecurityOption } from './security.ts';

type Flags = Readonly<Record<string, unknown>>;

/** These have fields in Docker's spec. */
const RESOURCE_FIELDS = { 'memory-swap': 'SwapBytes', 'memory-swappiness': 'MemorySwappiness' };
const REMOVABLE = [
  ...SERVICE_OPTION_NAMES.filter((name) => name !== 'security-opt'),
  ...Object.keys(RESOURCE_FIELDS),
];

export function addOptionFlags(command: Command, verb: 'create' | 'update'): Command {
  for (const name of SERVICE_OPTION_NAMES) {
    const { keyOf, summary, syntax } = SERVICE_OPTIONS[name];
    const parse = checked((text) =>
      name === 'security-opt' ? withSecurityOption({}, text) : checkOptionValue(name, text),
    );
    if (!syntax) command.option(`--${name}`, summary);
    else if (!keyOf) command.option(`--${name} <${syntax}>`, summary, parse);
    else if (verb === 'create') {
      command.option(`--${name} <${syntax}>`, `add ${summary}`, collectParsed(parse), []);
    } else {
      const noun = summary.replace(/[:,] .*/, '');
      command
        .option(`--${name}-add <${syntax}>`, `add or update ${summary}`, collectParsed(parse), [])
        .option(`--${name}-rm <${syntax.replace(/[:=].*/, '')}>`, `remove ${noun}`, collect, []);
    }
  }
  command
    .option(
      '--memory-swap <bytes>',
      'swap per task, in addition to --limit-memory; -1 for no limit',
      parseSwap,
    )
    .option('--memory-swappiness <n>', 'swappiness, 0 to 100 (cgroup v1 only)', parseInteger);
  if (verb === 'create') return command;
  return command.option(
    '--option-rm <name>',
    'reset a container option, e.g. shm-size or privileged',
    collectParsed(checked((text) => oneOf(REMOVABLE, text))),
    [],
  );
}

export function applyOptionFlags(spec: ServiceSpec, given: object): ServiceSpec {
  const flags = given as Flags;
  const task = spec.TaskTemplate;
  const container = SERVICE_OPTION_NAMES.reduce(
    (before, name) => applyOption(before, name, flags),
    task.ContainerSpec as ContainerSpec,
  );
  return {
    ...spec,
    TaskTemplate: { ...task, ContainerSpec: container, Resources: resources(task, flags) },
  };
}

function applyOption(
  container: ContainerSpec,
  name: ServiceOptionName,
  flags: Flags,
): ContainerSpec {
  const added = () => [...list(flags, name), ...list(flags, `${name}-add`)];
  const removed = list(flags, `${name}-rm`);
  if (name === 'security-opt') {
    const kept = removed.reduce<ContainerSpec>(withoutSecurityOption, container);
    return added().map(securityOption).reduce<ContainerSpec>(withSecurityOption, kept);
  }
  let labels = container.Labels ?? {};
  if (list(flags, 'option-rm').includes(name)) labels = withOption(labels, name, []);
  const value = flag(flags, name);
  if (SERVICE_OPTIONS[name].keyOf) labels = changeOptionList(labels, name, added(), removed);
  else if (value !== undefined) labels = withOption(labels, name, value ? [`${value}`] : []);
  return { ...container, Labels: labels };
}

function resources({ Resources }: TaskTemplate, flags: Flags) {
  const changed: Record<string, unknown> = { ...Resources };
  for (const [name, field] of Object.entries(RESOURCE_FIELDS)) {
    const kept = list(flags, 'option-rm').includes(name) ? undefined : changed[field];
    changed[field] = flag(flags, name) ?? kept;
  }
  return compact(changed) as NonNullable<TaskTemplate['Resources']>;
}

function flag(flags: Flags, name: string): unknown {
  return flags[name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())];
}

function list(flags: Flags, name: string): string[] {
  return (flag(flags, name) ?? []) as string[];
}

/** A commander parser that returns the text if `check` accepts it. */
function checked(check: (text: string) => unknown): (text: string) => string {
  return (text) => {
    try {
      check(text);
      return text;
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      throw new InvalidArgumentError(`${error.message}. ${error.hint ?? ''}`.trimEnd());
    }
  };
}
