// The bodies of the routes for a stack's limits, which Docker does not have.

/** An absent field is no limit. */
export interface StackAmounts {
  readonly Replicas?: number | undefined;
  readonly NanoCPUs?: number | undefined;
  readonly MemoryBytes?: number | undefined;
  /** Such as `80` or `8000-8099`. An empty list allows no published port. */
  readonly Ports?: readonly string[] | undefined;
  /** A grant: deployers may route these and their subdomains, and no new host without it. In `Use`, the routed hosts. */
  readonly Domains?: readonly string[] | undefined;
}

export interface StackLimitsObject {
  readonly Stack: string;
  readonly Limits: StackAmounts;
  readonly Use: { readonly [K in keyof StackAmounts]-?: NonNullable<StackAmounts[K]> };
  readonly Warnings: readonly string[];
}

/** An absent field keeps its value. */
export type StackLimitsUpdate = {
  readonly [K in keyof StackAmounts]: StackAmounts[K] | typeof UNLIMITED;
};

export const UNLIMITED = 'unlimited';
/** In `Domains`, covers every host. */
export const ANY_DOMAIN = '*';
