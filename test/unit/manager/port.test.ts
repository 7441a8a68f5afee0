import assert from 'node:assert/strict';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { Client, credentials, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { systemClock } from '../../../common/async/clock.ts';
import { METHOD_RULES } from '../../../manager/access/ca/index.ts';
import { callUnary } from '../../../manager/rpc/unary.ts';
import { CAService, NodeCAService } from '../../../proto/gen/swarm/ca.ts';
import { ControlStreamService } from '../../../proto/gen/swarm/control.ts';
import { DispatcherService } from '../../../proto/gen/swarm/dispatcher.ts';
import { LogsService, SubscribeLogsRequest } from '../../../proto/gen/swarm/logs.ts';
import { NodeSpec } from '../../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { onEnd } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import { bootstrapNode, enrolNode, joinNode, joinTokens, type TestNode } from './cluster.ts';

const OPTIONS = { clock: systemClock, timeoutMs: 20_000 };

async function demote({ manager }: TestNode, nodeId: string): Promise<void> {
  const node = manager.readLocal((tx) => tx.get('node', nodeId));
  const spec = NodeSpec.fromPartial({ ...node?.spec, desiredRole: NodeRole.WORKER });
  await manager.control.updateNode({ nodeId, version: node?.meta?.version, spec });
}

test('a demoted manager loses its open streams and its rights, and stays a node', async (t) => {
  const first = await bootstrapNode(t);
  const other = await enrolNode(t, first, (await joinTokens(first)).manager);
  const { nodeId } = other.securityConfig.identity;
  const client = new Client(first.addr, other.securityConfig.clientCredentials(NodeRole.MANAGER));
  onEnd(t, () => client.close());
  const { forward } = ControlStreamService;
  const control = client.makeBidiStreamRequest(
    forward.path,
    forward.requestSerialize,
    forward.responseDeserialize,
  );
  const { subscribeLogs } = LogsService;
  const follow = SubscribeLogsRequest.fromPartial({
    selector: { nodeIds: [nodeId] },
    options: { follow: true },
  });
  const logs = client.makeServerStreamRequest(
    subscribeLogs.path,
    subscribeLogs.requestSerialize,
    subscribeLogs.responseDeserialize,
    follow,
  );
  const ends = [control, logs].map(
    (stream) => new Promise<ServiceError>((resolve) => stream.once('error', resolve)),
  );
  await callUnary(client, CAService.getUnlockKey, {}, OPTIONS);

  await demote(first, nodeId);
  for (const end of await Promise.all(ends)) assert.equal(end.code, status.PERMISSION_DENIED);
  // Its certificate still says that it is a manager.
  assert.equal(other.securityConfig.identity.role, NodeRole.MANAGER);
  await assert.rejects(callUnary(client, CAService.getUnlockKey, {}, OPTIONS), {
    code: 'SWM_PERMISSION_DENIED',
  });
  const beat = callUnary(
    client,
    DispatcherService.heartbeat,
    { sessionId: '', conntrackFull: false, shutdown: 0 },
    OPTIONS,
  );
  await assert.rejects(beat, { code: 'SWM_NOT_FOUND', message: `node ${nodeId} not registered` });
  await other.securityConfig.renew();
  assert.equal(other.securityConfig.identity.role, NodeRole.WORKER);
});

/** A client that shows no certificate. */
function anonymousClient(addr: string): Client {
  const unverified = credentials.createSsl(null, null, null, { rejectUnauthorized: false });
  return new Client(addr, unverified, { 'grpc.ssl_target_name_override': 'swarm-manager' });
}

test('a caller without a certificate may send only small messages', async (t) => {
  const { addr } = await bootstrapNode(t);
  const session = connect(`https://${addr}`, { rejectUnauthorized: false });
  onEnd(t, () => session.destroy());
  const stream = session.request({
    ':method': 'POST',
    ':path': NodeCAService.issueNodeCertificate.path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  // A message of 16 MiB is announced, and never sent.
  stream.write(Buffer.from([0, 1, 0, 0, 0]));
  const headers = await new Promise<Record<string, unknown>>((resolve) =>
    stream.once('response', resolve),
  );
  assert.equal(headers['grpc-status'], String(status.RESOURCE_EXHAUSTED));
  await eventually(() => assert.equal(session.remoteSettings.maxConcurrentStreams, 8));
});

test('a caller without a certificate learns nothing about nodes', async (t) => {
  const leader = await bootstrapNode(t);
  const follower = await joinNode(t, leader);
  const known = [leader, follower].flatMap(({ addr, securityConfig }) => [
    addr,
    securityConfig.identity.nodeId,
  ]);
  const client = anonymousClient(follower.addr);
  onEnd(t, () => client.close());
  const answers = async () => {
    const all: string[] = [];
    for (const path of Object.keys(METHOD_RULES)) all.push(await answer(client, path));
    return all;
  };
  const withLeader = await answers();
  await leader.manager.stop();
  for (const text of [...withLeader, ...(await answers())]) {
    for (const secret of known) assert.ok(!text.includes(secret), text);
  }
});

/** All that comes back of an empty message: content, status and metadata. */
function answer(client: Client, path: string): Promise<string> {
  const same = (bytes: Buffer) => bytes;
  return new Promise((resolve) => {
    let content = '';
    const call = client.makeUnaryRequest(
      path,
      same,
      (bytes) => (content += bytes.toString('latin1')),
      Buffer.alloc(0),
      new Metadata(),
      () => undefined,
    );
    call.once('status', ({ details, metadata }) => {
      resolve(`${path} ${content} ${details} ${JSON.stringify(metadata.getMap())}`);
    });
  });
}
