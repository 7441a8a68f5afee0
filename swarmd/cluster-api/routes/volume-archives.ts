import type { IncomingMessage } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { RestoredVolume } from '../../../common/api/data/volume-restore.ts';
import { onAbort } from '../../../common/async/abort.ts';
import { deadline } from '../../../common/async/deadline.ts';
import { conflict, invalid, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { systemRandom } from '../../../common/base/random.ts';
import { keptName } from '../../../common/data/backups/kept-name.ts';
import {
  type ArchiveUpload,
  claimName,
  copyOwnership,
  copyState,
  type HoldVolumeComponents,
  holdVolume,
  importArchive,
  ownerName,
  type ReadTx,
  resolveClaim,
  settleKeptCopy,
} from '../../../manager/index.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { controlFor, stepOrigin } from '../../api/control.ts';
import { Query } from '../../api/http/query.ts';
import { clientSignal, streamReply, TAR } from '../../api/http/stream-reply.ts';
import type { ClusterRouteComponents } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { keptCopyPort } from '../../node-rpc/data/kept-copies.ts';
import { transferError } from '../../node-rpc/data/node-session.ts';
import { readReference } from '../../node-rpc/names.ts';
import { type ClusterNode, NodeUnreachableError } from '../../node-rpc/nodes.ts';
import { TRANSFER_PATH, type TransferStep } from '../../node-rpc/protocol.ts';
import { responseText } from '../../node-rpc/response.ts';
import { findVolume } from './volumes.ts';

/** Exports and imports of any node's volumes, as tar streams. */
export function volumeArchiveRoutes(
  app: FastifyInstance,
  components: ClusterRouteComponents,
): void {
  app.get('/volume-archive', { exposeHeadRoute: false }, async (request, reply) => {
    const archive = await ArchiveCall.of(components, request, reply);
    // Before the hold, so that a wrong name stops no service.
    await archive.step('inspect');
    await archive.holding('an export', async (signal) => {
      const tar = await archive.open(archive.stops ? 'backup-stopped' : 'backup', signal);
      if (tar.headers.warning) reply.header('warning', tar.headers.warning);
      await streamReply(reply, TAR, tar);
    });
  });

  app.put('/volume-archive', async (request, reply) => {
    const archive = await ArchiveCall.of(components, request, reply);
    return archive.import();
  });
}

interface Target {
  readonly node: ClusterNode;
  readonly volume: string;
}

/** One request for a volume's archive. */
class ArchiveCall {
  readonly stops: boolean;
  readonly #components: ClusterRouteComponents;
  readonly #call: ClusterCall;
  readonly #request: FastifyRequest;
  readonly #target: Target;
  readonly #signal: AbortSignal;
  readonly #params: Readonly<Record<string, string>>;

  private constructor(
    components: ClusterRouteComponents,
    call: ClusterCall,
    reply: FastifyReply,
    target: Target,
  ) {
    this.#components = components;
    this.#call = call;
    this.#request = reply.request;
    this.#target = target;
    this.#signal = clientSignal(reply);
    const query = new Query(reply.request);
    this.stops = query.flag('stop');
    const force = `${query.flag('force')}`;
    const { node, volume } = target;
    const ownership = call.manager.readLocal((tx) => copyOwnership(tx, node.id, volume));
    const owner = ownership && { owner: ownership.stack ?? '' };
    this.#params = { id: newId(systemRandom), volume, force, ...owner };
  }

  static async of(
    components: ClusterRouteComponents,
    request: FastifyRequest,
    reply: FastifyReply,
  ): Promise<ArchiveCall> {
    const call = new ClusterCall(components, request);
    const query = new Query(request);
    const target = await locate(call, query.string('volume'), request.method === 'PUT');
    if (!target.node.isUp) {
      throw new SwarmError('SWM_UNAVAILABLE', `node ${target.node.name} is down`, {
        hint: 'To use another node, specify NODE/NAME.',
      });
    }
    return new ArchiveCall(components, call, reply, target);
  }

  /** With `stop`, this daemon holds the lease, so the service restarts even if the client is killed. */
  async holding(reason: string, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    if (!this.stops) return work(this.#signal);
    const { clock } = this.#components;
    const { node, volume } = this.#target;
    const hold = await holdVolume(
      this.#holdParts(),
      { volume, nodeId: node.id, reason },
      this.#signal,
    );
    const either = deadline(clock, Infinity, this.#signal, hold.signal);
    try {
      await work(either.signal);
    } finally {
      either.cancel();
      await hold.release();
    }
  }

  async step(
    step: TransferStep,
    { body, signal = this.#signal }: { body?: IncomingMessage; signal?: AbortSignal } = {},
  ): Promise<string> {
    return responseText(await this.open(step, signal, body));
  }

  async open(
    step: TransferStep,
    signal: AbortSignal,
    body?: IncomingMessage,
  ): Promise<IncomingMessage> {
    const { node } = this.#target;
    const path = `${TRANSFER_PATH}?${new URLSearchParams({ ...this.#params, step })}`;
    const request = this.#call.request(node, 'POST', path);
    request.once(
      'close',
      onAbort(signal, () => request.destroy()),
    );
    if (body) body.pipe(request);
    else request.end();
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.once('response', resolve).on('error', ({ message }) => {
        const lost = new NodeUnreachableError(
          node,
          `no connection to node ${node.name}: ${message}`,
        );
        reject(signal.aborted ? signal.reason : lost);
      });
    });
    const { statusCode: status = 500 } = response;
    if (status === 200) return response;
    const failure = await responseText(response);
    body?.unpipe(request);
    request.destroy();
    throw transferError(node.name, JSON.parse(failure));
  }

  async import(): Promise<RestoredVolume> {
    const { node, volume } = this.#target;
    const copy = { volume, nodeId: node.id };
    const control = controlFor(this.#call.manager, this.#request);
    const upload: ArchiveUpload = {
      unpack: async () =>
        void (await this.step(this.stops ? 'unpack-running' : 'unpack', {
          body: this.#request.raw,
        })),
      // A node before 0.4.0 keeps nothing, and answers without a body.
      install: async (signal) =>
        (await this.step('replace', { signal }))
          ? keptName(volume, this.#params['id'] ?? '')
          : undefined,
      discard: async () =>
        void (await this.step('abandon', { signal: new AbortController().signal })),
    };
    const { keptAs, owners, warnings } = await importArchive(
      { ...this.#holdParts(), upload, claim: () => control.claimRestoredVolume(copy) },
      { ...copy, stops: this.stops },
      this.#signal,
    );
    return {
      Name: `${node.name}/${volume}`,
      Owners: owners.map(ownerName),
      Warnings: warnings,
      KeptAs: keptAs && (await this.#settle(keptAs)),
    };
  }

  #settle(keptAs: string): Promise<string> {
    const { clock, engines } = this.#components;
    const { node } = this.#target;
    const keptCopies = keptCopyPort({ engines: () => engines, nodeName: () => node.name });
    return settleKeptCopy(
      { clock, keptCopies, signal: this.#signal, read: (view) => this.#call.manager.read(view) },
      { nodeId: node.id, volume: keptAs },
    );
  }

  #holdParts(): HoldVolumeComponents {
    const origin = stepOrigin(this.#request, 'volume.hold');
    return {
      manager: this.#call.manager,
      clock: this.#components.clock,
      random: systemRandom,
      origin,
    };
  }
}

/** A bare name means the current copy by the records, or else the only one that a node lists. */
async function locate(call: ClusterCall, reference: string, mayBeNew: boolean): Promise<Target> {
  if (reference === '') throw invalid('volume is required: NAME, or NODE/NAME');
  if (reference.includes('/')) {
    const { name, nodes } = readReference(reference, call.nodes);
    // A replacement machine may have the host name of a dead one.
    const [node = nodes[0], ...others] = nodes.filter(({ isUp }) => isUp);
    if (node && others.length === 0) return { node, volume: name };
    throw conflict(`several nodes match ${reference}: specify the node by its ID`);
  }
  const hint = 'To import it onto a node, specify NODE/NAME.';
  const claim = call.manager.readLocal((tx) => currentRecord(tx, reference));
  if (claim) {
    const node = call.nodes.find(({ id }) => id === claim.nodeId);
    if (node) return { node, volume: reference };
    throw new SwarmError('SWM_NOT_FOUND', `volume ${reference} is on a node that was removed`, {
      hint,
    });
  }
  try {
    return { node: (await findVolume(call, reference)).node, volume: reference };
  } catch (error) {
    if (!mayBeNew || !isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
    throw new SwarmError('SWM_NOT_FOUND', `no node has volume ${reference}`, { hint });
  }
}

/** Undefined if the volume has no record. */
function currentRecord(tx: ReadTx, volume: string): VolumeClaim | undefined {
  if (tx.find('claim', { volume }).length === 0) return undefined;
  const claim = resolveClaim(tx, volume);
  if (copyState(claim) !== 'stale') return claim;
  throw conflict(
    `volume ${volume} has only a stale copy: to use it, specify ${claimName(tx, claim)}`,
  );
}
