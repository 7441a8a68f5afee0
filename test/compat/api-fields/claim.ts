import { type Field, isWithin } from './inventory.ts';

/** By route, its fields and parameters separated by spaces. A field stands for all below it. */
export type Selection = Readonly<Record<string, string>>;

export const CREATE = 'POST /containers/create';
export const UPDATE = 'POST /containers/{id}/update';
export const CONNECT = 'POST /networks/{id}/connect';
export const SERVICE = 'POST /services/create';
export const INIT = 'POST /swarm/init';
export const SWARM = 'POST /swarm/update';

export function fieldsOf(selection: Selection): Field[] {
  return Object.entries(selection).flatMap(([route, paths]) =>
    paths.split(' ').map((path) => ({ route, path })),
  );
}

/** `prefix` before each of the names. */
export function within(prefix: string, names: string): string {
  return names.replace(/\S+/g, (name) => `${prefix}.${name}`);
}

export function covers(claim: Field, field: Field): boolean {
  const { route, path } = sameAs(field);
  const isSame = (one: Field) => one.route === claim.route && isWithin(one.path, claim.path);
  return isSame(field) || isSame({ route, path });
}

/** Routes that pass their body to the converter of another route share its evidence. */
function sameAs({ route, path }: Field): Field {
  if (path.startsWith('?')) return { route, path };
  if (route === 'POST /services/{id}/update') return { route: SERVICE, path };
  if (route === INIT && path.startsWith('Spec.')) return { route: SWARM, path: path.slice(5) };
  if (route === CONNECT) {
    return {
      route: CREATE,
      path: path.replace('EndpointConfig', 'NetworkingConfig.EndpointsConfig.*'),
    };
  }
  return { route, path };
}

/** By test file (below test/, without `.test.ts`) and by the start of a title: what the test checks. */
export type Tested = Readonly<Record<string, Readonly<Record<string, Selection>>>>;
