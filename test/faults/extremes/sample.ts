import { stringify } from 'node:querystring';
import type { Parts } from './mutations.ts';

/** Valid values for a few fields of a route. Each of them in turn is replaced by extreme ones. */
export interface Sample extends Parts {
  /** Sent along, and not varied. */
  readonly context?: Parts;
  /** The object is created but not started: that would change the machine outside the lab. */
  readonly isInert?: boolean;
  /** Only the cluster API gives these fields a meaning. */
  readonly isForCluster?: boolean;
}

/** What exists before the first request, for samples to refer to. */
export interface Fixtures {
  readonly image: string;
  /** Of the machine outside the swarm, which has the registry. */
  readonly address: string;
  readonly manager: string;
  readonly joinToken: string;
  readonly secretId: string;
  readonly configId: string;
}

/** The name of each fixture: a container, an attachable overlay, a service, a secret, a config. */
export const FIXTURE = 'fixture';
/** The name of the object that a request creates. */
export const SUBJECT = 'subject';
export const LABELS = { key1000: 'value' };
export const DATA = Buffer.from('abc').toString('base64');
/** Keeps tasks pending, so that no count in a spec starts containers. */
export const UNSCHEDULABLE = { Constraints: ['node.labels.absent==true'] };

/** One sample for each field of `fields`, at the place in a body that `wrap` gives it. */
export function each(
  fields: Readonly<Record<string, unknown>>,
  wrap: (field: Record<string, unknown>) => Record<string, unknown> = (field) => field,
): Sample[] {
  return Object.entries(fields).map(([name, value]) => ({ body: wrap({ [name]: value }) }));
}

export function encode(path: string, { query = {}, headers = {} }: Parts) {
  const text = (value: unknown) =>
    // A lone surrogate has no percent-encoding.
    Buffer.from(typeof value === 'object' ? JSON.stringify(value) : String(value)).toString();
  const values = Object.entries(query).map(([key, value]) => [
    key,
    REPEATED.includes(key) && Array.isArray(value) ? value.map(text) : text(value),
  ]);
  const encoded = Object.entries(headers).map(([name, value]) => [
    name,
    Buffer.from(JSON.stringify(value)).toString('base64url'),
  ]);
  return {
    url: `${path}?${stringify(Object.fromEntries(values))}`,
    headers: { 'content-type': 'application/json', ...Object.fromEntries(encoded) },
  };
}

/** Lists that are a repeated query parameter instead of JSON. */
const REPEATED = ['changes', 'extrahosts', 't'];
