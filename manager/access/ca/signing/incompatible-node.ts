import { errorMessage, failedPrecondition } from '../../../../common/base/errors.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { INCOMPATIBLE_RELEASE, releaseName } from '../../../../common/cluster/feature-level.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { unaryHandler } from '../../../../common/system/grpc/stream.ts';
import type { NodeCAServer } from '../../../../proto/gen/swarm/ca.ts';
import type { Store } from '../../../store/types.ts';

export interface IncompatibleNodeComponents {
  readonly store: Pick<Store, 'view'>;
  readonly logger: Logger;
  readonly catchUp: { run(): Promise<void> };
  /** Of Raft. */
  readonly members: () => readonly { readonly nodeId: string }[];
  readonly removeNode: (nodeId: string) => Promise<unknown>;
}

/**
 * Handles NodeCertificateStatus. Release 582bb62b asks for a certificate exactly as 333c462d does, so
 * it is admitted, and only this second call gives it away.
 */
export function refuseIncompatibleNode(
  components: IncompatibleNodeComponents,
): NodeCAServer['nodeCertificateStatus'] {
  const { logger } = components;
  return unaryHandler(async ({ request: { nodeId } }) => {
    await removeIfUnregistered(components, nodeId).catch((error: unknown) => {
      logger.warn({ nodeId, err: errorMessage(error) }, 'failed to remove a refused node');
    });
    // The caller has no certificate, and is not told the names of nodes.
    throw failedPrecondition(
      `this node (${releaseName(INCOMPATIBLE_RELEASE)}) cannot talk to the manager that it called ` +
        `(${VERSION}): their releases use different protocols`,
      'Upgrade swarmd on this node.',
    );
  });
}

async function removeIfUnregistered(
  { catchUp, store, members, removeNode, logger }: IncompatibleNodeComponents,
  nodeId: string,
): Promise<void> {
  await catchUp.run();
  const node = store.view((tx) => tx.get('node', nodeId));
  // A registered node makes the same call to renew its certificate.
  if (!node || node.description || members().some((member) => member.nodeId === nodeId)) return;
  await removeNode(nodeId);
  logger.warn({ nodeId }, `refused a node of release ${releaseName(INCOMPATIBLE_RELEASE)}`);
}
