import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import type { Backend, BackendRole } from './types.ts';

export const FALLBACK_SERVER = 'fallback';
export const VIA_FALLBACK = `{ srv_name -m str ${FALLBACK_SERVER} }`;

export function hasFallback({ canaryHeader, holdsRequests }: HostRoute): boolean {
  return Boolean(canaryHeader || holdsRequests);
}

/** `name` is that of the route's main backend. */
export function companionName(name: string, role: Exclude<BackendRole, 'main'>): string {
  return `${name}_${role}`;
}

/** The backends that may count a route's requests. The fallback sees each of its requests a second time. */
export function countingNames({ name }: Pick<Backend, 'name'>): [stable: string, canary: string] {
  return [name, companionName(name, 'canary')];
}

export function withCompanions(backend: Backend): Backend[] {
  return [backend, ...backend.companions];
}
