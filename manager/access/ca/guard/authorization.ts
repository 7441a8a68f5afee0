import {
  type Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
} from '@grpc/grpc-js';
import { errorMessage, forbidden, SwarmError } from '../../../../common/base/errors.ts';
import { removedFromSwarm } from '../../../../common/cluster/removed-node.ts';
import { toServiceError } from '../../../../common/system/grpc/errors.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { roleToOu } from '../pki/identity.ts';
import type { CertificateIdentity } from '../pki/types.ts';
import type { AnonymousRateLimit } from './anonymous-rate-limit.ts';
import {
  callerOf,
  claimsForwarding,
  findCaller,
  forwardedBy,
  peerAddr,
  peerOf,
  setCaller,
} from './caller.ts';
import { METHOD_RULES, type MethodRule } from './method-rules.ts';
import { isNewerThanStore, type NodeAccessSource } from './node-access.ts';
import type { OpenCalls } from './open-calls.ts';
import { setRetryAfter } from './retry-later.ts';

/** What a call of grpc-js 1.14 has, which has one limit for all methods and callers in its API. */
interface Receiver {
  maxReceiveMessageSize?: unknown;
  decoder?: { maxReadMessageLength?: unknown };
}

export interface AuthorizationComponents {
  /** This node; read anew for each call, since its role may change. */
  readonly identity: () => CertificateIdentity;
  readonly nodeAccess: NodeAccessSource;
  /** Every call that is let in, until it is over. */
  readonly openCalls: OpenCalls;
  readonly anonymousRateLimit: AnonymousRateLimit;
}

/**
 * Checks every call before its handler sees it, and writes who calls into its metadata (`callerOf`).
 * A claim to forward for another node counts only from a manager of this cluster.
 */
export function authorizationInterceptor(components: AuthorizationComponents): ServerInterceptor {
  return ({ path }, call) => {
    const rule = METHOD_RULES[path];
    limitMessages(call, rule?.bytes ?? 0);
    const admission = new Admission(components, call, { path, rule });
    return new ServerInterceptingCall(call, {
      start: (next) =>
        next({
          onReceiveMetadata: (metadata, proceed) => admission.decide(metadata, proceed),
          onCancel: () => admission.over(),
        }),
      sendStatus(status, next) {
        admission.over();
        next(status);
      },
    });
  };
}

/** One call, from the question whether it may be made to its end. */
class Admission {
  readonly #components: AuthorizationComponents;
  readonly #call: ServerInterceptingCallInterface;
  readonly #method: { readonly path: string; readonly rule: MethodRule | undefined };
  readonly #peer: CertificateIdentity | undefined;
  #atEnd: (() => void)[] = [];
  #isOver = false;

  constructor(
    components: AuthorizationComponents,
    call: ServerInterceptingCallInterface,
    method: { readonly path: string; readonly rule: MethodRule | undefined },
  ) {
    this.#components = components;
    this.#call = call;
    this.#method = method;
    this.#peer = peerOf(call);
  }

  decide(metadata: Metadata, proceed: (metadata: Metadata) => void): void {
    const addr = peerAddr(this.#call);
    try {
      if (!this.#peer) this.#atEnd.push(this.#components.anonymousRateLimit.enter(addr));
      identifyCaller(metadata, this.#peer, addr);
      const objection = this.#objection(metadata);
      if (objection === undefined) this.#admit(metadata, proceed);
      else if (this.#mayLag(metadata)) void this.#lookAgain(metadata, proceed);
      else this.#refuse(objection);
    } catch (error) {
      this.#refuse(error);
    }
  }

  over(): void {
    this.#isOver = true;
    for (const act of this.#atEnd.splice(0)) act();
  }

  #admit(metadata: Metadata, proceed: (metadata: Metadata) => void): void {
    if (this.#isOver) return;
    if (this.#isDemoted()) {
      setCaller(metadata, { ...callerOf({ metadata }), role: NodeRole.WORKER });
    }
    const objection = () => this.#objection(metadata);
    const end = (reason: Error) => this.#refuse(reason);
    // Managers forward many calls of their users at once.
    const isCounted = this.#method.rule?.who === 'node';
    const nodeId = isCounted ? callerOf({ metadata }).nodeId : '';
    this.#atEnd.push(this.#components.openCalls.add({ nodeId, objection, end }));
    proceed(metadata);
  }

  /** The Raft log tells those who were managers what they are, so that they end in good order. */
  #isDemoted(): boolean {
    const { nodeAccess } = this.#components;
    const peer = this.#peer;
    if (this.#method.rule?.who !== 'member' || !peer) return false;
    if (nodeAccess.of(peer.nodeId) !== 'worker') return false;
    const { valid_from: validFrom = '' } = this.#call.getAuthContext().sslPeerCertificate ?? {};
    return !isNewerThanStore(validFrom, nodeAccess, peer.nodeId);
  }

  /** The store may not have yet what the certificate says: a role that is new, or a node. */
  async #lookAgain(metadata: Metadata, proceed: (metadata: Metadata) => void): Promise<void> {
    try {
      await this.#components.nodeAccess
        .catchUp()
        .catch((error) => Promise.reject(undecided(error)));
      authorize(this.#components, this.#method, metadata, this.#peer);
      this.#admit(metadata, proceed);
    } catch (error) {
      this.#refuse(error);
    }
  }

  #objection(metadata: Metadata): Error | undefined {
    try {
      authorize(this.#components, this.#method, metadata, this.#peer);
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  #mayLag(metadata: Metadata): boolean {
    const { nodeAccess } = this.#components;
    return nodesBehind(metadata, this.#peer).some(({ nodeId, role }) => {
      const access = nodeAccess.of(nodeId);
      return access === 'unknown' || (access === 'worker' && role === NodeRole.MANAGER);
    });
  }

  #refuse(error: unknown): void {
    this.over();
    const failure = toServiceError(error);
    setRetryAfter(failure.metadata, error);
    this.#call.sendStatus(failure as Parameters<ServerInterceptingCallInterface['sendStatus']>[0]);
  }
}

/** Leaves in `metadata` only what the certificate of the peer vouches for. */
export function identifyCaller(
  metadata: Metadata,
  peer: CertificateIdentity | undefined,
  addr: string,
): void {
  const forwards = peer?.role === NodeRole.MANAGER && claimsForwarding(metadata);
  if (forwards) setCaller(metadata, callerOfForwarded(metadata), peer.nodeId);
  else setCaller(metadata, { ...peer, addr });
}

function callerOfForwarded(metadata: Metadata) {
  const addr = metadata.get('swarm-caller-addr')[0]?.toString() ?? '';
  return { ...findCaller({ metadata }), addr };
}

/**
 * Throws unless the caller may use the method by what this manager knows now: SWM_UNAUTHENTICATED,
 * SWM_PERMISSION_DENIED, SWM_NOT_FOUND for a node that the store does not have, and SWM_UNAVAILABLE
 * where it is the manager which forwarded the call that is none any more: another one may do it.
 */
export function authorize(
  { identity, nodeAccess }: Pick<AuthorizationComponents, 'identity' | 'nodeAccess'>,
  { path, rule }: { readonly path: string; readonly rule: MethodRule | undefined },
  metadata: Metadata,
  peer: CertificateIdentity | undefined,
): void {
  if (rule === undefined) throw denied(`${path} is not an allowed method`);
  const caller = findCaller({ metadata });
  if (peer && forwardedBy({ metadata }) !== '') {
    const access = nodeAccess.of(peer.nodeId);
    if (access !== undefined && access !== 'manager') throw cannotForward();
  }
  for (const { nodeId, clusterId } of nodesBehind(metadata, peer)) {
    if (nodeAccess.of(nodeId) === 'removed') throw removedFromSwarm(nodeId);
    if (clusterId !== identity().clusterId) {
      throw denied(`the certificate of node ${nodeId} belongs to another cluster`);
    }
  }
  if (rule.who === 'anyone') return;
  if (!caller) {
    throw new SwarmError('SWM_UNAUTHENTICATED', `${path} requires a certificate of this swarm`);
  }
  const access = nodeAccess.of(caller.nodeId);
  if (rule.who === 'node') {
    if (access !== 'unknown') return;
    throw new SwarmError('SWM_NOT_FOUND', `node ${caller.nodeId} not registered`);
  }
  if (caller.role !== NodeRole.MANAGER) {
    throw denied(
      `${path} requires the role ${roleToOu(NodeRole.MANAGER)}, but the caller is a ${roleToOu(caller.role)}`,
    );
  }
  if (rule.who === 'member' || access === undefined || access === 'manager') return;
  throw denied(`${path} requires a manager, and node ${caller.nodeId} is not currently a manager`);
}

/** The one at the other end of the connection, and the one for which it calls. */
function nodesBehind(
  metadata: Metadata,
  peer: CertificateIdentity | undefined,
): readonly CertificateIdentity[] {
  return [peer, findCaller({ metadata })].filter((node) => node !== undefined);
}

function denied(reason: string): SwarmError {
  return forbidden(`Permission denied: ${reason}`);
}

function cannotForward(): SwarmError {
  const message = 'the node that forwarded this call is not currently a manager';
  return new SwarmError('SWM_UNAVAILABLE', message, { hint: 'Try another manager.' });
}

function undecided(cause: unknown): SwarmError {
  const message = `this manager cannot authorize the caller yet: ${errorMessage(cause)}`;
  return new SwarmError('SWM_UNAVAILABLE', message, { cause });
}

/**
 * Has a call end with RESOURCE_EXHAUSTED when a message announces itself as larger than `bytes`, before
 * any of it is kept. To be called before the call is started. Throws SWM_INTERNAL with a version of
 * grpc-js that is built otherwise.
 */
function limitMessages(call: ServerInterceptingCallInterface, bytes: number): void {
  const receiver = call as Receiver;
  const { decoder } = receiver;
  if (!decoder || !isNumber(decoder.maxReadMessageLength, receiver.maxReceiveMessageSize)) {
    throw new SwarmError('SWM_INTERNAL', 'this version of grpc-js cannot limit messages by caller');
  }
  decoder.maxReadMessageLength = bytes;
  // After it is decompressed.
  receiver.maxReceiveMessageSize = bytes;
}

function isNumber(...values: readonly unknown[]): boolean {
  return values.every((value) => typeof value === 'number');
}
