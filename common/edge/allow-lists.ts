// The clients that a published port admits.
import type { PortConfig } from '../../proto/gen/swarm/types.ts';
import { checkLimit } from '../limits/limit.ts';
import { ROUTE_LIMITS } from '../limits/routes.ts';
import { sourceRangeOf } from './routes/values.ts';

export const ALLOW_LISTS_FEATURE_LEVEL = 4;

/** The lists of a container's published ports, by `allowListKey`. An empty list admits all clients. */
export type AllowLists = Readonly<Record<string, readonly string[]>>;

/** `published` is 0 for a port whose number the node chooses. */
export function allowListKey(protocol: string, published: number, target: number): string {
  return `${published}:${target}/${protocol}`;
}

/** Each port of a range repeats its list, which is parsed once. */
let lastParsed = { text: '[]', cidrs: [] as string[] };

/** Addresses and ranges in canonical CIDR notation, as for routes. Throws SWM_INVALID_ARGUMENT. */
export function parseAllowList(values: readonly string[], field = 'allow'): string[] {
  checkLimit(ROUTE_LIMITS.ranges, field, values.length);
  const text = JSON.stringify(values);
  if (text !== lastParsed.text)
    lastParsed = { text, cidrs: [...new Set(values.map((one) => sourceRangeOf(field, one)))] };
  return [...lastParsed.cidrs];
}

/** Empty if the port admits all clients. */
export function allowListOf(port: PortConfig | undefined): readonly string[] {
  return port?.allow?.cidrs ?? [];
}

export function hasAllowList(port: PortConfig): boolean {
  return allowListOf(port).length > 0;
}

export function withAllowList(port: PortConfig, cidrs: readonly string[]): PortConfig {
  return { ...port, allow: cidrs.length > 0 ? { cidrs: [...cidrs] } : undefined };
}
