import type { AdoptedVolume } from '../../../../common/api/data/cluster-volumes.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { claimName, ownerName, resolveClaim } from '../../../../manager/index.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';

/** The claims of service slots on local volumes. */
export const volumeClaimRoutes: RouteGroup = (app, { node }) => {
  app.post('/volume-claims/release', async (request) => {
    const manager = requireManager(node);
    const reference = (await readJson(request)).string('Volume');
    if (!reference) throw invalid('a release requires a Volume, as NAME or NODE/NAME');
    const claim = await manager.read((tx) => resolveClaim(tx, reference));
    const Volume = manager.readLocal((tx) => claimName(tx, claim));
    await controlFor(manager, request).releaseVolume({
      volume: claim.volume,
      nodeId: claim.nodeId,
    });
    return { Volume, FormerOwners: claim.owners.map(ownerName) };
  });

  app.post('/volume-claims/adopt', async (request): Promise<AdoptedVolume> => {
    const manager = requireManager(node);
    const reference = (await readJson(request)).string('Volume');
    // A bare name would leave the choice among the copies to the manager.
    if (reference.indexOf('/') < 1) {
      throw invalid(
        'specify the copy to adopt as NODE/NAME: "swarmctl volume ls --cluster" lists the copies',
      );
    }
    const { volume, nodeId } = await manager.read((tx) => resolveClaim(tx, reference));
    const { owners, superseded } = await controlFor(manager, request).adoptVolume({
      volume,
      nodeId,
    });
    const Volume = manager.readLocal((tx) => claimName(tx, { volume, nodeId }));
    return { Volume, Owners: owners.map(ownerName), Superseded: superseded };
  });
};
