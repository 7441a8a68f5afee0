// Turns a valid form into a service spec.

import type { ContainerSpec, ServiceSpec, TaskTemplate } from '../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../common/api/stacks/stack.ts';
import { splitPair } from '../../common/base/text.ts';
import { ROUTES_LABEL, splitRoutes } from '../../common/edge/routes/route.ts';
import { shellWords } from '../../common/formats/shell-words.ts';
import { parseSize } from '../../common/formats/units.ts';
import {
  type Form,
  filled,
  formOf,
  RESOURCE_FIELDS,
  routeCells,
  routeText,
  trimmed,
} from './form.ts';

/** The names in a stack start with the stack's, as after a deploy. */
export function scopedName({ stack }: Form, name: string): string {
  return stack && !name.startsWith(`${stack}_`) ? `${stack}_${name}` : name;
}

/** What `swarmctl service create` sends for the same input. */
export function newSpec(form: Form): ServiceSpec {
  const Labels: Record<string, string> = form.stack ? { [STACK_LABEL]: form.stack } : {};
  const Name = scopedName(form, form.name.trim());
  const alias = form.stack ? { Aliases: [Name.slice(form.stack.length + 1)] } : {};
  const Mounts = filled(form.volumes)
    .map(trimmed)
    .map(([source = '', Target = '']) => ({
      Type: 'volume',
      Source: scopedName(form, source),
      Target,
      ...(form.stack && { VolumeOptions: { Labels } }),
    }));
  const Ports = filled(form.ports)
    .map(trimmed)
    .map(([published, target = '']) => ({
      Protocol: target.split('/')[1] ?? 'tcp',
      TargetPort: Number.parseInt(target, 10),
      PublishedPort: Number(published),
      PublishMode: 'ingress',
    }));
  const bare: ServiceSpec = {
    Name,
    Labels,
    TaskTemplate: {
      ContainerSpec: { Image: '', Labels, Args: shellWords(form.command) ?? [], Mounts },
      Networks: form.networks.map((Target) => ({ Target, ...alias })),
    },
    Mode: { Replicated: { Replicas: Number(form.replicas) } },
    EndpointSpec: { Mode: 'vip', Ports },
  };
  return editedSpec(bare, formOf(), form);
}

export function changesImage(initial: Form, form: Form): boolean {
  return form.refreshesImage || form.image.trim() !== initial.image;
}

/** Applies only what differs from `initial`, so `spec` keeps the changes that others have made since. */
export function editedSpec(spec: ServiceSpec, initial: Form, form: Form): ServiceSpec {
  const container = spec.TaskTemplate.ContainerSpec as ContainerSpec;
  const Env = merged(
    container.Env ?? [],
    variables(initial),
    variables(form),
    (entry) => splitPair(entry)[0],
  );
  const { [ROUTES_LABEL]: label = '', ...labels } = spec.Labels ?? {};
  const routes = merged(
    splitRoutes(label),
    routeTexts(initial),
    routeTexts(form),
    (text) => routeCells(text)[0],
  );
  return {
    ...spec,
    ...(routes && {
      Labels: routes.length > 0 ? { ...labels, [ROUTES_LABEL]: routes.join(' ') } : labels,
    }),
    TaskTemplate: {
      ...withResources(spec.TaskTemplate, initial, form),
      ContainerSpec: {
        ...container,
        ...(changesImage(initial, form) && { Image: form.image.trim() }),
        ...(Env && { Env }),
      },
    },
  };
}

/** 0 for an empty field, and undefined for an invalid one. */
export function amountOf(field: 'NanoCPUs' | 'MemoryBytes', typed: string): number | undefined {
  const text = typed.trim() || '0';
  if (field === 'MemoryBytes') return parseSize(text);
  return /^(\d+|\d*\.\d+)$/.test(text) ? Math.round(Number(text) * 1e9) : undefined;
}

function withResources(task: TaskTemplate, initial: Form, form: Form): TaskTemplate {
  let { Resources } = task;
  for (const { key, group, field } of RESOURCE_FIELDS) {
    if (form[key] === initial[key]) continue;
    Resources = {
      ...Resources,
      [group]: { ...Resources?.[group], [field]: amountOf(field, form[key]) },
    };
  }
  return Resources ? { ...task, Resources } : task;
}

function variables({ env }: Form): string[] {
  return filled(env).map(({ cells: [name = '', value = ''] }) => `${name.trim()}=${value}`);
}

function routeTexts({ routes }: Form): string[] {
  return filled(routes).map(routeText);
}

/** A three-way merge by key, in which a changed entry keeps its place. Undefined if the user changed none. */
function merged(
  current: readonly string[],
  initial: readonly string[],
  edited: readonly string[],
  keyOf: (entry: string) => string | undefined,
): string[] | undefined {
  const [before, kept, present] = [
    new Set(initial),
    new Set(edited.map(keyOf)),
    new Set(current.map(keyOf)),
  ];
  const written = new Map(
    edited.filter((entry) => !before.has(entry)).map((entry) => [keyOf(entry), entry]),
  );
  const removed = new Set(initial.map(keyOf).filter((key) => !kept.has(key)));
  if (written.size + removed.size === 0) return undefined;
  return [
    ...current
      .filter((entry) => !removed.has(keyOf(entry)))
      .map((entry) => written.get(keyOf(entry)) ?? entry),
    ...[...written.values()].filter((entry) => !present.has(keyOf(entry))),
  ];
}
