// `--canary` and `--autoscale`. The parsers are loaded only for a command that has one of them.

import type { Command } from 'commander';
import type { ServiceObject, ServiceSpec } from '../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { isSwarmError } from '../../../common/base/errors.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { apiSubject } from '../../../common/remedies/subject.ts';
import {
  AUTOSCALE_LABEL,
  isNoPolicy,
  SERVICE_POLICIES,
  SERVICE_POLICIES_FEATURE_LEVEL,
  SERVICE_POLICY_LABELS,
  type ServicePolicyName,
} from '../../../common/workloads/policies/labels.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { requireSupport } from '../support.ts';

export type PolicyFlags = { [Name in ServicePolicyName]?: string };

export function addPolicyFlags(command: Command): Command {
  return command
    .option(
      '--canary <policy>',
      'try each update on a share of the requests first: steps=10/50,interval=1m[,manual][,header=NAME], or "none"',
    )
    .option(
      '--autoscale <policy>',
      'scale with the load: min=N,max=N[,cpu=PERCENT][,rps=N][,concurrency=N][,idle=10m][,down-delay=5m], or "none"',
    );
}

/** A flag replaces the whole policy. */
export async function applyPolicyFlags(
  context: Context,
  spec: ServiceSpec,
  flags: PolicyFlags,
): Promise<ServiceSpec> {
  const given = SERVICE_POLICIES.filter((name) => flags[name] !== undefined);
  if (given.length === 0) return spec;
  const Labels = { ...spec.Labels };
  for (const name of given) {
    const label = await labelOf(name, flags[name] ?? '');
    if (label) Labels[SERVICE_POLICY_LABELS[name]] = label;
    else delete Labels[SERVICE_POLICY_LABELS[name]];
  }
  await requirePolicySupport(context, [{ Labels }]);
  return { ...spec, Labels };
}

async function labelOf(name: ServicePolicyName, text: string): Promise<string | undefined> {
  // An unset shell variable must not switch a policy off.
  if (!text.trim()) throw new CliError(`--${name} is empty: give a policy, or "none" to remove it`);
  const { normalizePolicy } = await import('./policy-labels.ts');
  try {
    return normalizePolicy(name, text);
  } catch (error) {
    if (!isSwarmError(error)) throw error;
    throw new CliError([error.message, error.hint].filter(Boolean).join('. '));
  }
}

export async function requirePolicySupport(
  context: Context,
  specs: readonly Pick<ServiceSpec, 'Labels'>[],
): Promise<void> {
  const labels = Object.values(SERVICE_POLICY_LABELS);
  if (specs.some(({ Labels }) => labels.some((label) => Labels?.[label])))
    await requireSupport(context, SERVICE_POLICIES_FEATURE_LEVEL, 'canaries and autoscaling');
}

/** The managers refuse another count too, but cannot tell a request for the current one. */
export function refuseManualScale(
  { AutoscaleStatus, Spec }: ServiceObject,
  replicas: number,
  wanted: ServiceSpec = Spec,
): void {
  const policy = wanted.Labels?.[AUTOSCALE_LABEL] ?? '';
  if (!AutoscaleStatus || isNoPolicy(policy)) return;
  throw new CliError(
    [
      `service ${Spec.Name} is autoscaled, so its load sets the number of replicas.`,
      'To change the range, with another min or max:',
      `  ${wording({ action: 'set', service: apiSubject(Spec), values: { autoscale: policy } })}`,
      'To stop autoscaling:',
      `  ${wording({ action: 'set', service: apiSubject(Spec), values: { autoscale: 'none', replicas } })}`,
      ...(Spec.Labels?.[STACK_LABEL]
        ? [`A file for the docker CLI has the label ${AUTOSCALE_LABEL} instead.`]
        : []),
    ]
      .map(escapeLine)
      .join('\n'),
  );
}
