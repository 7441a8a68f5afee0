// The labels that declare standby copies and backups. They are apart from the parser, which loads croner.
import type { PolicyKind } from '../../api/data/volume-policies.ts';
import { invalid } from '../../base/errors.ts';
import { WRITERS_LABEL } from '../volume-policy.ts';

export type Labels = Readonly<Record<string, string>>;

export const POLICY_KINDS = ['standby', 'backup', 'snapshot'] as const satisfies PolicyKind[];
export const POLICY_LABEL_PREFIX = 'swarm.volume.';

export const POLICY_LABELS = {
  standby: 'swarm.volume.standby',
  backup: 'swarm.volume.backup',
  schedule: 'swarm.volume.backup.schedule',
  timezone: 'swarm.volume.backup.timezone',
  keep: 'swarm.volume.backup.keep',
  maxPause: 'swarm.volume.snapshot.max-pause',
  before: 'swarm.volume.snapshot.before',
  after: 'swarm.volume.snapshot.after',
  service: 'swarm.volume.snapshot.service',
  timeout: 'swarm.volume.snapshot.timeout',
  mayShrink: 'swarm.volume.snapshot.may-shrink',
} as const;

/** Their values are commands, which may contain credentials. */
export const HOOK_LABELS: readonly string[] = [POLICY_LABELS.before, POLICY_LABELS.after];

export const DEFAULT_MAX_PAUSE_MS = 5_000;
export const DEFAULT_HOOK_TIMEOUT_MS = 300_000;

/** Also for an unknown label with a policy's prefix, so that the parser refuses it. */
export function policyKindOf(label: string): PolicyKind | undefined {
  return POLICY_KINDS.find((kind) => label.startsWith(`${POLICY_LABEL_PREFIX}${kind}`));
}

/** Only the managers read these labels: a change restarts no task, and no node stores them. */
export function isPolicyLabel(label: string): boolean {
  return label === WRITERS_LABEL || policyKindOf(label) !== undefined;
}

/** Whether they declare a standby copy, backups or snapshot options. */
export function hasPolicyLabels(labels: Labels | undefined): boolean {
  return labels !== undefined && Object.keys(labels).some(policyKindOf);
}

export function onlyPolicyLabels(labels: Labels = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => isPolicyLabel(key)));
}

export function withoutPolicyLabels(labels: Labels = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !isPolicyLabel(key)));
}

/** For the labels that a node stores with a volume, which no manager reads. */
export function refusePolicyLabels(labels: Labels | undefined): void {
  const [key] = Object.keys(onlyPolicyLabels(labels));
  if (!key) return;
  throw invalid(
    `the label ${key} has an effect only on the mount of a service`,
    key === WRITERS_LABEL
      ? 'Set it with volume-label= in the --mount of each service, or with x-writers in a Compose file.'
      : 'Omit it, and set the policy with "swarmctl volume update".',
  );
}
