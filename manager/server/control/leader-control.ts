import type { ControlContext } from '../../admission/write.ts';
import { updateCluster } from '../../cluster/operations.ts';
import { createNetwork, removeNetwork } from '../../networks/operations.ts';
import { removeNode, updateNode } from '../../nodes/operations.ts';
import {
  createConfig,
  createSecret,
  removeConfig,
  removeSecret,
  updateConfig,
  updateSecret,
} from '../../secrets/operations.ts';
import { createService, removeService, updateService } from '../../services/operations.ts';
import type { ControlApi } from '../../types.ts';
import { leaderOperations } from '../operations.ts';

/** The control operations on the leader's store. Each rejects with SWM_NOT_LEADER elsewhere. */
export function leaderControl(context: ControlContext): ControlApi {
  return {
    ...leaderOperations(context),
    createService: (spec) => createService(context, spec),
    updateService: (id, version, spec, rollback) =>
      updateService(context, id, version, spec, rollback),
    removeService: (id) => removeService(context, id),
    createNetwork: (spec) => createNetwork(context, spec),
    removeNetwork: (id) => removeNetwork(context, id),
    updateNode: (id, version, spec) => updateNode(context, id, version, spec),
    removeNode: (id, force) => removeNode(context, id, force),
    updateCluster: (version, spec, rotation) => updateCluster(context, version, spec, rotation),
    createSecret: (spec) => createSecret(context, spec),
    updateSecret: (id, version, spec) => updateSecret(context, id, version, spec),
    removeSecret: (id) => removeSecret(context, id),
    createConfig: (spec) => createConfig(context, spec),
    updateConfig: (id, version, spec) => updateConfig(context, id, version, spec),
    removeConfig: (id) => removeConfig(context, id),
  };
}
