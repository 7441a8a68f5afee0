import type { ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../store/types.ts';
import { routeSecretsOf } from './routes/hosts.ts';
import { filesIn, networksOf } from './specs/specs.ts';

/**
 * What a stored spec refers to and the store no longer has, as `secret NAME`. Only the current spec of a
 * service protects secrets, configs and networks from removal, so a previous spec may have lost some.
 */
export function removedReferences(tx: ReadTx, spec: ServiceSpec): string[] {
  const files = filesIn(spec.task);
  const secrets = files.secrets.filter(({ secretId }) => !tx.get('secret', secretId));
  const configs = files.configs.filter(({ configId }) => !tx.get('config', configId));
  const targets = networksOf(spec).map(({ target }) => target);
  const ofRoutes = routeSecretsOf(spec).filter(({ id }) => !tx.get('secret', id));
  return [
    ...new Set(ofRoutes.map(({ name }) => `secret ${name}`)),
    ...secrets.map(({ secretName }) => `secret ${secretName}`),
    ...configs.map(({ configName }) => `config ${configName}`),
    ...targets.filter((id) => !tx.get('network', id)).map((id) => `network ${id}`),
  ];
}
