import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { VERSION_LABEL, VERSION_OF_LABEL } from '../../../../../common/workloads/file-versions.ts';
import type { OwnedKind, OwnedObject } from '../../../../../manager/model/owners.ts';
import { containerOf } from '../../../../../manager/model/specs/specs.ts';
import { SecretSpec } from '../../../../../proto/gen/swarm/specs.ts';
import type { StackBench } from '../../stacks/bench.ts';

/** The labels that a name such as `key.v2` and a stack imply. */
export function labelsOf(name: string, stack?: string): Record<string, string> {
  const [base = '', version] = name.split('.v');
  return {
    ...(stack && { [STACK_LABEL]: stack }),
    ...(version && { [VERSION_OF_LABEL]: base, [VERSION_LABEL]: version }),
  };
}

export function secretSpec(name: string, stack?: string, data = name): SecretSpec {
  const annotations = { name, labels: labelsOf(name, stack) };
  return SecretSpec.fromPartial({ annotations, data: Buffer.from(data) });
}

export function find(
  { plane }: StackBench,
  kind: OwnedKind,
  name: string,
): OwnedObject | undefined {
  return plane.store.view((tx) => tx.find(kind, { name })[0]);
}

export function mounted(bench: StackBench, key: string): string | undefined {
  return containerOf(bench.service(key)?.spec)?.secrets[0]?.secretName;
}
