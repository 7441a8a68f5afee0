import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { AcmeSpec, EntryListeners, RouteConfig } from '../../../proto/gen/swarm/routes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { satisfies } from '../nodes/satisfies.ts';

export const ROUTE_CONFIG_ID = 'routes';

const DEFAULT_LISTENERS = EntryListeners.fromPartial({ httpPort: 80, httpsPort: 443 });
export const DEFAULT_ACME = AcmeSpec.fromPartial({
  directory: 'https://acme-v02.api.letsencrypt.org/directory',
});
const UNSTORED = RouteConfig.fromPartial({ id: ROUTE_CONFIG_ID });

/** Has no `meta` until it is first stored. */
export function routeConfigOf(tx: ReadTx): RouteConfig {
  return tx.get('routeConfig', ROUTE_CONFIG_ID) ?? UNSTORED;
}

export function patchRouteConfig(tx: WriteTx, fields: Partial<RouteConfig>): void {
  const config = { ...routeConfigOf(tx), ...fields };
  if (tx.get('routeConfig', ROUTE_CONFIG_ID)) tx.update('routeConfig', config);
  else tx.create('routeConfig', config);
}

export function entryListenersOf(tx: ReadTx): EntryListeners {
  return routeConfigOf(tx).spec?.listeners ?? DEFAULT_LISTENERS;
}

export function acmeSpecOf(tx: ReadTx): AcmeSpec {
  return routeConfigOf(tx).spec?.acme ?? DEFAULT_ACME;
}

/** A drained node stays an entry node, as it stays in the routing mesh. */
export function isEntryNode(tx: ReadTx, node: Node): boolean {
  return satisfies(node, routeConfigOf(tx).spec?.constraints ?? []);
}

export function entryNodes(tx: ReadTx): Node[] {
  return [...tx.all('node')].filter((node) => isEntryNode(tx, node));
}
