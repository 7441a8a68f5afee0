// Where a user changes a service: on the command line, or in a Compose file.

import type { ServiceSpec } from '../api/docker/service-spec.ts';
import { ONE_OFF_LABEL } from '../api/stacks/commands.ts';
import { PRE_START_LABEL, STACK_LABEL } from '../api/stacks/stack.ts';

type Labels = Readonly<Record<string, string>>;

export interface Subject {
  readonly name: string;
  readonly labels: Labels;
  /** The sidecar that a container's setting is about. */
  readonly sidecar?: string | undefined;
  /** Absent for a plain service. */
  readonly file?: FileEntry;
}

export interface FileEntry {
  readonly stack: string;
  /** Under `services`. A pre-start step has the key of its service. */
  readonly key: string;
  /** The index in `pre_start`. */
  readonly step?: number;
  /** The `docker` CLI deploys the file, and ignores our extension keys. */
  readonly isDocker: boolean;
  /** The labels that the file spells out. Their extension keys would conflict with them. */
  readonly literalLabels: readonly string[];
}

export interface ServiceFacts {
  readonly name: string;
  readonly labels: Labels;
  readonly aliases: readonly string[];
  readonly isDocker?: boolean;
  readonly literalLabels?: readonly string[] | undefined;
}

export function subjectFrom(facts: ServiceFacts): Subject {
  const { name, labels, aliases, isDocker = false, literalLabels = [] } = facts;
  const stack = labels[STACK_LABEL];
  if (!stack) return { name, labels };
  const parent = labels[PRE_START_LABEL];
  const key = keyOf(stack, parent ?? labels[ONE_OFF_LABEL] ?? name, aliases);
  const step = parent ? { step: Number(/\d+$/.exec(name)?.[0] ?? 1) - 1 } : {};
  return { name, labels, file: { stack, key, ...step, isDocker, literalLabels } };
}

/** For clients, which cannot tell which CLI deployed a stack. */
export function apiSubject({
  Name = '',
  Labels = {},
  TaskTemplate,
}: Partial<ServiceSpec>): Subject {
  const aliases = TaskTemplate?.Networks?.flatMap(({ Aliases = [] }) => Aliases) ?? [];
  return subjectFrom({ name: Name, labels: Labels, aliases });
}

/** A name has dashes for the dots of its key. The alias that every deploy adds keeps them. */
function keyOf(stack: string, name: string, aliases: readonly string[]): string {
  const prefix = `${stack.replaceAll('.', '-')}_`;
  const short = name.startsWith(prefix) ? name.slice(prefix.length) : name;
  return aliases.find((one) => one !== short && one.replaceAll('.', '-') === short) ?? short;
}
