// Reads and writes the container labels that hold service options.
import { invalid } from '../../base/errors.ts';
import { CLUSTER_LIMITS } from '../../limits/cluster.ts';
import { ENGINE_LIMITS } from '../../limits/engine.ts';
import { checkLimit } from '../../limits/limit.ts';
import {
  type ContainerSettings,
  OPTION_LABEL_PREFIX,
  SERVICE_OPTION_NAMES,
  SERVICE_OPTIONS,
  type ServiceOptionName,
} from './table.ts';
import { expected } from './values.ts';

type Labels = Readonly<Record<string, string>>;

/** The part of a stored container spec that decides which options apply. */
interface StoredContainer {
  readonly labels: Labels;
  readonly enabledOptions: readonly string[];
}

export function optionLabel(name: ServiceOptionName): string {
  return SERVICE_OPTIONS[name].label ?? `${OPTION_LABEL_PREFIX}${name}`;
}

/** The options that have a label. An empty label sets nothing. */
export function optionsIn(labels: Labels): ServiceOptionName[] {
  return SERVICE_OPTION_NAMES.filter((name) => optionValues(labels, name).length > 0);
}

/** The options that apply. A label that an older release stored as plain text is not among them. */
export function activeOptions({ labels, enabledOptions }: StoredContainer): ServiceOptionName[] {
  return optionsIn(labels).filter((name) => enabledOptions.includes(name));
}

/** The entries of a list, or at most one value. */
export function optionValues(labels: Labels, name: ServiceOptionName): string[] {
  const text = labels[optionLabel(name)] ?? '';
  const values = SERVICE_OPTIONS[name].keyOf ? text.split(',') : [text];
  return values.map((value) => value.trim()).filter(Boolean);
}

/** Throws SWM_INVALID_ARGUMENT, without naming the option: flags, labels and Compose keys differ. */
export function checkOptionValue(name: ServiceOptionName, value: string): void {
  const { keyOf, settings } = SERVICE_OPTIONS[name];
  checkLimit(CLUSTER_LIMITS.optionValue, 'value', value.length);
  if (keyOf && value.includes(',')) throw expected('a value without a comma', value);
  settings(value);
}

/** `labels` with the option set to `values`, or without it for none. Throws as `checkOptionValue`. */
export function withOption(
  labels: Labels,
  name: ServiceOptionName,
  values: readonly string[],
): Record<string, string> {
  checkLimit(ENGINE_LIMITS.devices, 'entries', values.length);
  for (const value of values) checkOptionValue(name, value);
  const { [optionLabel(name)]: _, ...others } = labels;
  return values.length > 0 ? { ...others, [optionLabel(name)]: values.join(',') } : others;
}

/** Edits a list. An added entry replaces one with the same key; a removal must match an entry. */
export function changeOptionList(
  labels: Labels,
  name: ServiceOptionName,
  added: readonly string[],
  removed: readonly string[] = [],
): Record<string, string> {
  if (added.length + removed.length === 0) return labels;
  const { keyOf = String } = SERVICE_OPTIONS[name];
  const before = optionValues(labels, name);
  const keys = new Set(before.map((entry) => keyOf(entry)));
  const absent = removed.find((entry) => !keys.has(keyOf(entry)));
  if (absent !== undefined) {
    throw invalid(`the service has no ${name} ${absent}`);
  }
  const replaced = new Set([...added, ...removed].map((entry) => keyOf(entry)));
  const kept = before.filter((entry) => !replaced.has(keyOf(entry)));
  return withOption(labels, name, [...kept, ...added]);
}

/** The options among `labels` that reach the host. */
export function hostOptions(labels: Labels): ServiceOptionName[] {
  return optionsIn(labels).filter((name) =>
    optionValues(labels, name).some(SERVICE_OPTIONS[name].reachesHost),
  );
}

/** The effect of a container's active options. Throws SWM_INVALID_ARGUMENT. */
export function optionSettings(container: StoredContainer): ContainerSettings {
  return mergeSettings(
    activeOptions(container).flatMap((name) =>
      optionValues(container.labels, name).map(SERVICE_OPTIONS[name].settings),
    ),
  );
}

/** Concatenates lists and merges maps. */
export function mergeSettings(parts: readonly ContainerSettings[]): ContainerSettings {
  const merged: Record<string, unknown> = {};
  for (const [field, value] of parts.flatMap((part) => Object.entries(part))) {
    const before = merged[field];
    if (Array.isArray(before)) merged[field] = before.concat(value);
    else merged[field] = typeof before === 'object' ? { ...before, ...value } : value;
  }
  return merged;
}
