import type { Random } from '../../../../common/base/random.ts';
import type { Node, RootCA } from '../../../../proto/gen/swarm/objects.ts';
import { Certificate, IssuanceState, NodeState } from '../../../../proto/gen/swarm/types.ts';
import { wantedIssuer } from '../pki/cluster-root.ts';
import { sameIssuer } from '../pki/issuer.ts';
import { hashAndTokens } from '../pki/join-token.ts';
import { certificateDigest } from '../pki/root-ca.ts';

export interface RotationStep {
  /** Nodes to tell now that they must renew, at most as many as were asked for. */
  readonly tell: readonly string[];
  /** Nodes that do not show a certificate of the wanted root, these among them. */
  readonly waiting: readonly string[];
  /** True when there is a rotation and nobody is waited for. */
  readonly finished: boolean;
}

export interface RotationLimits {
  /** How many nodes may be told. */
  readonly limit: number;
  /** Nodes told so lately that what they did about it may not be known yet. */
  readonly wasMarkedRecently: (nodeId: string) => boolean;
}

/**
 * What is to be done for every node to have a certificate of the root that signs now. It follows
 * from the objects alone, so that any leader can go on where another stopped, and what counts is the
 * certificate that a node says it uses, not the one that it was given.
 *
 * Without a rotation there is work only where one was replaced or given up: its certificates are
 * still good, and are to go. A node that says nothing of its certificate is waited for; one that is
 * away is told first thing when it is back.
 */
export function nextRotationStep(
  rootCa: RootCA,
  nodes: Iterable<Node>,
  { limit, wasMarkedRecently }: RotationLimits,
): RotationStep {
  const rotating = rootCa.rootRotation !== undefined;
  const waiting = [...nodes].filter(staleUnder(rootCa));
  const untold = waiting.filter(({ id, certificate }) => {
    return certificate?.status?.state !== IssuanceState.ROTATE && !wasMarkedRecently(id);
  });
  // Those that are there can do something about it.
  const tell = untold.sort((a, b) => urgency(b) - urgency(a)).slice(0, limit);
  return {
    tell: tell.map(({ id }) => id),
    waiting: waiting.map(({ id }) => id),
    finished: rotating && waiting.length === 0,
  };
}

/** The node's record once it is told; its certificate stays good until it has the next one. */
export function markedForRotation(node: Node): Node {
  const known = node.certificate ?? Certificate.fromPartial({ role: node.role, cn: node.id });
  const status = { state: IssuanceState.ROTATE, err: '' };
  return { ...node, certificate: { ...known, status } };
}

/** The next root takes the place of the current one, and new join tokens name it. */
export function finishedRotation(rootCa: RootCA, random: Random): RootCA {
  const { rootRotation } = rootCa;
  if (!rootRotation) return rootCa;
  const digest = certificateDigest(rootRotation.caCert.toString());
  return {
    ...rootCa,
    caCert: rootRotation.caCert,
    caKey: rootRotation.caKey,
    ...hashAndTokens(digest, random),
    rootRotation: undefined,
  };
}

/** Returns whether a node lacks a certificate of the root that signs now. */
export function staleUnder(rootCa: RootCA): (node: Node) => boolean {
  const wanted = wantedIssuer(rootCa);
  return ({ description }) => {
    if (!wanted) return false;
    const { certIssuerSubject: subject, certIssuerPublicKey: publicKey } =
      description?.tlsInfo ?? {};
    if (!subject?.length || !publicKey?.length) return rootCa.rootRotation !== undefined;
    return !sameIssuer({ subject, publicKey }, wanted);
  };
}

function urgency({ status }: Node): number {
  return status?.state === NodeState.READY ? 1 : 0;
}
