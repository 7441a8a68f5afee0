// The rules about a copy's origin that nodes and managers must agree on.
import type { VolumeOrigin, VolumePermit } from '../../proto/gen/swarm/volumes.ts';
import { SHARED_LABEL } from '../api/access/roles.ts';
import { STACK_LABEL } from '../api/stacks/stack.ts';

type Labels = Readonly<Record<string, string>>;

/** An oversized stamp is not reported, which would hide the volume from the managers. */
const LABEL_LENGTH_MAX = 1_024;

/** Labels can be trusted: a deployer can set only that of its own stack. */
export function originFrom(labels: Labels = {}, options: Labels = {}): VolumeOrigin {
  const shared = labels[SHARED_LABEL] ?? '';
  const names = shared.slice(0, LABEL_LENGTH_MAX).split(',');
  if (shared.length > LABEL_LENGTH_MAX) names.pop();
  return {
    stack: (labels[STACK_LABEL] ?? '').slice(0, LABEL_LENGTH_MAX),
    sharedWith: names.map((name) => name.trim()).filter(Boolean),
    hasOptions: Object.keys(options).length > 0,
  };
}

export function includesStack(sharedWith: readonly string[], stack: string | undefined): boolean {
  return sharedWith.some((name) => name === '*' || name === stack);
}

/** Why a task with this permit may not mount an existing copy. It follows "volume NAME on NODE". */
export function copyRefusal(
  permit: VolumePermit,
  origin: VolumeOrigin | undefined,
): string | undefined {
  const { name, stack, confinedStack, coversAllCopies } = permit;
  if (!confinedStack) return undefined;
  if (origin?.hasOptions) return `has driver options: ${shareRemedy(name, confinedStack)}`;
  if (coversAllCopies || origin?.stack === stack) return undefined;
  return `${belongsTo(origin?.stack)}: ${shareRemedy(name, confinedStack)}`;
}

export function belongsTo(stack: string | undefined): string {
  return `belongs to ${stack ? `stack ${stack}` : 'the admins'}`;
}

export function shareRemedy(name: string, stack: string | undefined): string {
  const quoted = /^[\w.-]+$/.test(name) ? name : `'${name}'`;
  return `have an admin run "swarmctl owner share volume ${quoted} ${stack || "'*'"}"`;
}
