export const CANARY_LABEL = 'swarm.canary';
export const AUTOSCALE_LABEL = 'swarm.autoscale';

/** Each is the name of a flag, of a Compose extension and of a field of the stored spec. */
export const SERVICE_POLICIES = ['canary', 'autoscale'] as const;
export type ServicePolicyName = (typeof SERVICE_POLICIES)[number];

export const SERVICE_POLICY_LABELS = { canary: CANARY_LABEL, autoscale: AUTOSCALE_LABEL } as const;

export const SERVICE_POLICIES_FEATURE_LEVEL = 3;

export function isNoPolicy(text: string): boolean {
  return /^(|none|off|false|no)$/i.test(text.trim());
}

export function isDefaultPolicy(text: string): boolean {
  return /^(true|on|yes)$/i.test(text.trim());
}

/** Begins the warning of a service whose data keeps it from scaling. */
export const AUTOSCALE_FROZEN = 'The replicas do not follow the load';
