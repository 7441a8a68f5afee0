import type { KeyRotation, UpdateClusterRequest } from '../../../proto/gen/swarm/control.ts';
import type { Cluster, RootCA } from '../../../proto/gen/swarm/objects.ts';
import type { ClusterSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  certificateDigest,
  generateJoinToken,
  newUnlockKey,
  nextRootCa,
} from '../../access/ca/index.ts';
import type { SignerComponents } from '../../access/ca/pki/external-ca.ts';
import { admitCluster } from '../../admission/cluster.ts';
import { admitDataPath } from '../../admission/data-path.ts';
import { required } from '../../admission/required.ts';
import { type ControlContext, requireObject, updateObject } from '../../admission/write.ts';
import { outOfSequence } from '../../store/errors.ts';

/**
 * Replaces the spec of the cluster and makes new tokens and keys where `rotation` asks for them. The
 * managers lock and unlock what they have on disk when they see what is written here, and the leader
 * carries out the rotation of the root CA that the spec may ask for.
 * Throws SWM_INVALID_ARGUMENT, SWM_FAILED_PRECONDITION, SWM_OUT_OF_SEQUENCE.
 */
export async function updateCluster(
  context: ControlContext & SignerComponents,
  request: UpdateClusterRequest,
): Promise<{ cluster: Cluster }> {
  const version = required(request, 'version').index;
  const spec = required(request, 'spec');
  const rotation = required(request, 'rotation');
  const seen = context.store.view((tx) => requireObject(tx, 'cluster', context.clusterId));
  admitCluster(spec, seen.spec);
  const nextRoot = await nextRootCa(context, seen, spec);
  const updated = await updateObject(
    context,
    'cluster',
    { id: context.clusterId, version },
    (cluster, tx) => {
      // What was made from an older root must not take the place of a newer one.
      if (nextRoot && cluster.rootCa !== seen.rootCa) throw outOfSequence();
      const root = nextRoot ?? cluster.rootCa;
      const rootCa = root && rotated(context, root, rotation);
      const unlockKeys = nextUnlockKeys(context, cluster, spec, rotation);
      const kept = withoutSigningKey(spec, rootCa?.lastForcedRotation ?? 0);
      const dataPath = admitDataPath(tx, cluster.spec?.dataPath, spec.dataPath);
      return { ...cluster, spec: { ...kept, dataPath }, rootCa, unlockKeys };
    },
  );
  return { cluster: updated };
}

/** The root that a spec brings is in the cluster's root then, and its key nowhere else. */
function withoutSigningKey(spec: ClusterSpec, forceRotate: number): ClusterSpec {
  if (!spec.caConfig) return spec;
  const none = Buffer.alloc(0);
  const caConfig = { ...spec.caConfig, signingCaCert: none, signingCaKey: none, forceRotate };
  return { ...spec, caConfig };
}

function rotated(context: ControlContext, rootCa: RootCA, rotation: KeyRotation): RootCA {
  const fresh = () =>
    generateJoinToken(certificateDigest(rootCa.caCert.toString()), context.random);
  const { worker = '', manager = '' } = rootCa.joinTokens ?? {};
  return {
    ...rootCa,
    joinTokens: {
      worker: rotation.workerJoinToken ? fresh() : worker,
      manager: rotation.managerJoinToken ? fresh() : manager,
    },
  };
}

/**
 * None while managers are not locked, so that locking them again takes a new key. `spec` has the word:
 * one without autolock ends it, also where a rotation of the key is asked for, as in the engine.
 */
function nextUnlockKeys(
  { random }: ControlContext,
  { unlockKeys }: Cluster,
  spec: ClusterSpec,
  rotation: KeyRotation,
): Cluster['unlockKeys'] {
  if (!spec.encryptionConfig?.autoLockManagers) return [];
  if (unlockKeys.length > 0 && !rotation.managerUnlockKey) return unlockKeys;
  return [newUnlockKey(random)];
}
