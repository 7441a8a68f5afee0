import {
  VOLUME_POLICIES_UPDATE_PATH,
  type VolumeProtectionObject,
} from '../../../../common/api/data/volume-policies.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { protectionToApi } from '../../convert/data/volume-protection.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';

/** The standby and backup policies that admins set on volumes. */
export const volumePolicyRoutes: RouteGroup = (app, { node, clock }) => {
  app.post(VOLUME_POLICIES_UPDATE_PATH, async (request): Promise<VolumeProtectionObject> => {
    const manager = requireManager(node);
    const json = await readJson(request);
    const volume = json.string('Volume');
    await controlFor(manager, request).updateVolumePolicies({
      volume,
      labels: json.stringMap('Labels'),
      remove: json.strings('Remove'),
    });
    return manager.read((tx) => protectionToApi(tx, volume, clock.now()));
  });
};
