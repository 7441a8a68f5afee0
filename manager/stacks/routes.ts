import type { ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { withDerivedRoutes } from '../admission/routes/derive.ts';
import { nameOf } from '../model/specs.ts';
import type { ReadTx } from '../store/types.ts';
import type { FileVersions } from './files.ts';
import { findByName } from './specs.ts';
import { about } from './validate.ts';

/** A spec of a model, with the routes of its label. Without `versions`, secrets keep their base names. */
export function withPlannedRoutes(
  tx: ReadTx,
  spec: ServiceSpec,
  versions?: FileVersions,
): ServiceSpec {
  const current = findByName(tx, 'service', nameOf(spec))?.spec;
  return about(`service ${nameOf(spec)}`, () =>
    withDerivedRoutes(spec, current, ({ name }) => ({
      name: versions?.resolve('secret', name) ?? name,
      id: '',
    })),
  );
}
