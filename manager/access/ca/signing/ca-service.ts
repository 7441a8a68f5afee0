import type { Clock } from '../../../../common/async/clock.ts';
import { invalid, SwarmError } from '../../../../common/base/errors.ts';
import { newId } from '../../../../common/base/ids.ts';
import type { Random } from '../../../../common/base/random.ts';
import { requireManagerLevel } from '../../../../common/cluster/feature-level.ts';
import { removedFromSwarm } from '../../../../common/cluster/removed-node.ts';
import { unaryHandler } from '../../../../common/system/grpc/stream.ts';
import type {
  CAServer,
  GetUnlockKeyResponse,
  IssueNodeCertificateRequest,
  IssueNodeCertificateResponse,
  NodeCAServer,
  RenewExpiredCertificateRequest,
} from '../../../../proto/gen/swarm/ca.ts';
import { type Cluster, Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability, NodeSpec_Membership } from '../../../../proto/gen/swarm/specs.ts';
import { type Certificate, IssuanceState, NodeRole } from '../../../../proto/gen/swarm/types.ts';
import type { ControllerComponents } from '../../../controller/controller.ts';
import type { ReadTx, Store } from '../../../store/types.ts';
import { type Caller, callerOf, findCaller } from '../guard/caller.ts';
import { unlockKeyOf } from '../keys/unlock-key.ts';
import { signingRootOf, trustBundleOf } from '../pki/cluster-root.ts';
import type { SignerComponents } from '../pki/external-ca.ts';
import { constantTimeEqual } from '../pki/join-token.ts';
import { authenticateRenewal, requireRenewable } from './expired-certificate.ts';
import { NodeSigner } from './node-signer.ts';

export interface CertificateAuthorityComponents extends ControllerComponents, SignerComponents {
  readonly random: Random;
}

const AVAILABILITIES: ReadonlySet<NodeSpec_Availability> = new Set([
  NodeSpec_Availability.ACTIVE,
  NodeSpec_Availability.PAUSE,
  NodeSpec_Availability.DRAIN,
]);

export interface CertificateAuthorityInit {
  readonly clusterId: string;
}

/**
 * The leader's certificate authority. A certificate is signed while its request is answered, in the
 * same transaction that makes or updates the node's record, so that none is out without one.
 */
export class CertificateAuthority {
  readonly #components: CertificateAuthorityComponents;
  readonly #clusterId: string;
  readonly #signer: NodeSigner;

  constructor(components: CertificateAuthorityComponents, init: CertificateAuthorityInit) {
    this.#components = components;
    this.#signer = new NodeSigner(components);
    this.#clusterId = init.clusterId;
  }

  /**
   * A new node for a valid join token, else a renewal for the calling node. Whoever did not hear the
   * answer asks again with the same key, and is told of the same node.
   * Throws SWM_INVALID_ARGUMENT without either, SWM_PERMISSION_DENIED for a removed node,
   * SWM_FAILED_PRECONDITION for a new manager below the required feature level.
   */
  async issue(
    request: IssueNodeCertificateRequest,
    caller: Caller | undefined,
  ): Promise<IssueNodeCertificateResponse> {
    if (request.token === '' && !caller) throw tokenNeeded();
    const node =
      request.token === '' && caller
        ? await this.#renew(request, caller.nodeId)
        : await this.#admit(request, request.token);
    return this.#response(node);
  }

  /**
   * Renews the certificate of a node that cannot pass a TLS handshake with it. The node must be in the
   * store: the blacklist forgets a removed node before the grace period ends.
   */
  async renewExpired(
    request: RenewExpiredCertificateRequest,
  ): Promise<IssueNodeCertificateResponse> {
    const { clock, logger, store } = this.#components;
    const nodeId = authenticateRenewal(request, this.#cluster());
    const node = store.view((tx) => memberIn(tx, nodeId));
    requireRenewable(request.certificate.toString(), node, clock.now());
    const renewed = await this.#renew(request, nodeId);
    logger.info({ nodeId }, 'renewed the expired certificate of a node');
    return this.#response(renewed);
  }

  #response({ id: nodeId, certificate }: Node): IssueNodeCertificateResponse {
    const pem = certificate?.certificate ?? Buffer.alloc(0);
    return { nodeId, certificate: pem, rootCaBundle: trustBundleOf(this.#cluster().rootCa) };
  }

  /** What a new manager locks its files with; empty while managers are not locked. */
  unlockKey(): GetUnlockKeyResponse {
    const cluster = this.#cluster();
    const version = { index: cluster.meta?.version?.index ?? 0 };
    return { unlockKey: Buffer.from(unlockKeyOf(cluster) ?? []), version };
  }

  async #admit(request: IssueNodeCertificateRequest, token: string): Promise<Node> {
    const { store, random, logger } = this.#components;
    const role = roleOfToken(this.#cluster(), token);
    if (!AVAILABILITIES.has(request.availability)) {
      throw invalid(`unknown availability ${request.availability}`);
    }
    if (role === NodeRole.MANAGER) {
      requireManagerLevel('this node', request.featureLevel, this.#cluster().requiredFeatureLevel);
    }
    const nodeId = newId(random);
    const { certificate, root } = await this.#sign(request, nodeId, role);
    const admitted = await store.update((tx) => {
      requireRoot(clusterIn(tx, this.#clusterId), root);
      // The token may have been rotated while the certificate was signed.
      if (roleOfToken(clusterIn(tx, this.#clusterId), token) !== role) throw tokenNeeded();
      // And the same question answered that was asked before.
      const known = admittedIn(tx, request.csr, role);
      if (known) return known;
      const node = newNode(nodeId, certificate, request.availability);
      tx.create('node', node);
      return node;
    });
    logger.info({ nodeId: admitted.id, role: NodeRole[role] }, 'node admitted to the swarm');
    return admitted;
  }

  async #renew(request: { readonly csr: Buffer }, nodeId: string): Promise<Node> {
    const { store } = this.#components;
    const role = store.view((tx) => memberIn(tx, nodeId).role);
    const { certificate, root } = await this.#sign(request, nodeId, role);
    return store.update((tx) => {
      requireRoot(clusterIn(tx, this.#clusterId), root);
      const node = memberIn(tx, nodeId);
      if (node.role !== role) {
        throw new SwarmError('SWM_UNAVAILABLE', `the role of node ${nodeId} has just changed`);
      }
      const renewed = { ...node, certificate };
      tx.update('node', renewed);
      return renewed;
    });
  }

  /** Also says which root signed: another may have taken its place meanwhile. */
  async #sign(
    request: { readonly csr: Buffer },
    nodeId: string,
    role: NodeRole,
  ): Promise<{ readonly certificate: Certificate; readonly root: string }> {
    const cluster = this.#cluster();
    const identity = { nodeId, role, clusterId: this.#clusterId };
    const pem = await this.#signer.sign(cluster, request.csr.toString(), identity);
    const certificate = {
      role,
      csr: request.csr,
      status: { state: IssuanceState.ISSUED, err: '' },
      certificate: Buffer.from(pem),
      cn: nodeId,
    };
    return { certificate, root: signingRootOf(cluster.rootCa).certificatePem };
  }

  #cluster(): Cluster {
    return this.#components.store.view((tx) => clusterIn(tx, this.#clusterId));
  }
}

export interface CaServiceComponents {
  readonly clock: Clock;
  /** PEM of the roots that this manager trusts; every manager can tell them. */
  readonly rootCaPem: () => Promise<string>;
  readonly authority: () => CertificateAuthority;
}

export function caService(components: CaServiceComponents): CAServer {
  return {
    getRootCaCertificate: unaryHandler(async () => ({
      certificate: Buffer.from(await components.rootCaPem()),
      unixTimeMs: Math.round(components.clock.now()),
    })),
    getUnlockKey: unaryHandler(async () => components.authority().unlockKey()),
  };
}

export interface NodeCaServiceComponents {
  /** The leader's; throws elsewhere. */
  readonly authority: () => CertificateAuthority;
  /** Removes all trace of a node but that its certificate is void. */
  readonly forget: (nodeId: string) => Promise<void>;
}

/** The node certificates, answered by the leader. */
export function nodeCaService({
  authority,
  forget,
}: NodeCaServiceComponents): Pick<
  NodeCAServer,
  'issueNodeCertificate' | 'renewExpiredCertificate' | 'withdraw'
> {
  return {
    issueNodeCertificate: unaryHandler(async (call) =>
      authority().issue(call.request, findCaller(call)),
    ),
    renewExpiredCertificate: unaryHandler(async (call) => authority().renewExpired(call.request)),
    withdraw: unaryHandler(async (call) => {
      await forget(callerOf(call).nodeId);
      return {};
    }),
  };
}

/** Tells a member which role a join token is for, and its own role and availability. */
export function checkJoinHandler(store: Pick<Store, 'view'>): NodeCAServer['checkJoin'] {
  return unaryHandler(async (call) =>
    store.view((tx) => {
      const { spec } = memberIn(tx, callerOf(call).nodeId);
      const [cluster] = tx.all('cluster');
      return {
        tokenRole: cluster && findRoleOfToken(cluster, call.request.token),
        role: spec?.desiredRole ?? NodeRole.WORKER,
        availability: spec?.availability ?? NodeSpec_Availability.ACTIVE,
      };
    }),
  );
}

function clusterIn(tx: ReadTx, clusterId: string): Cluster {
  const cluster = tx.get('cluster', clusterId);
  if (!cluster) throw new SwarmError('SWM_UNAVAILABLE', 'the cluster is still being set up');
  return cluster;
}

/** Throws SWM_UNAVAILABLE, upon which clients ask again, when `root` does not sign any more. */
function requireRoot(cluster: Cluster, root: string): void {
  if (signingRootOf(cluster.rootCa).certificatePem === root) return;
  throw new SwarmError('SWM_UNAVAILABLE', 'the root CA of the swarm has just changed');
}

function memberIn(tx: ReadTx, nodeId: string): Node {
  const node = tx.get('node', nodeId);
  if (node) return node;
  throw removedFromSwarm(nodeId);
}

function roleOfToken(cluster: Cluster, token: string): NodeRole {
  const role = findRoleOfToken(cluster, token);
  if (role === undefined) throw tokenNeeded();
  return role;
}

function findRoleOfToken(cluster: Cluster, token: string): NodeRole | undefined {
  const { worker = '', manager = '' } = cluster.rootCa?.joinTokens ?? {};
  const forWorker = constantTimeEqual(token, worker);
  const forManager = constantTimeEqual(token, manager);
  if (token === '' || !(forWorker || forManager)) return undefined;
  return forManager ? NodeRole.MANAGER : NodeRole.WORKER;
}

/** The node that was admitted with this request, and has not been heard of since. */
function admittedIn(tx: ReadTx, csr: Buffer, role: NodeRole): Node | undefined {
  for (const node of tx.all('node')) {
    const { certificate, description } = node;
    if (!description && certificate?.role === role && csr.equals(certificate.csr)) return node;
  }
  return undefined;
}

export function newNode(
  id: string,
  certificate: Certificate,
  availability: NodeSpec_Availability,
): Node {
  const { role } = certificate;
  return Node.fromPartial({
    id,
    spec: {
      annotations: {},
      desiredRole: role,
      membership: NodeSpec_Membership.ACCEPTED,
      availability,
    },
    role,
    certificate,
    status: {},
  });
}

function tokenNeeded(): SwarmError {
  return invalid(
    'A valid join token is necessary to join this cluster',
    'Print the current token with "swarmctl join-token worker" on a manager.',
  );
}
