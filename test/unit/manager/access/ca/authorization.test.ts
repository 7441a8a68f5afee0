import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { test } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import { authorize, identifyCaller } from '../../../../../manager/access/ca/guard/authorization.ts';
import {
  findCaller,
  forwardedBy,
  forwardingMetadata,
} from '../../../../../manager/access/ca/guard/caller.ts';
import { METHOD_RULES } from '../../../../../manager/access/ca/guard/method-rules.ts';
import type { NodeAccess } from '../../../../../manager/access/ca/guard/node-access.ts';
import type { CertificateIdentity } from '../../../../../manager/access/ca/pki/types.ts';
import { NodeRole } from '../../../../../proto/gen/swarm/types.ts';

const MANAGER = { nodeId: 'm1', role: NodeRole.MANAGER, clusterId: 'c1' };
const WORKER = { nodeId: 'w1', role: NodeRole.WORKER, clusterId: 'c1' };

/** What the store says; each id is also that of a caller below. */
const STORE: Record<string, NodeAccess> = {
  m1: 'manager',
  m2: 'manager',
  w1: 'worker',
  demoted: 'worker',
  promoted: 'manager',
  gone: 'removed',
};
const unused = { certificateOf: () => '', catchUp: async () => undefined };
const components = {
  identity: () => MANAGER,
  nodeAccess: { ...unused, of: (id: string) => STORE[id] ?? 'unknown' },
};

const CALLERS: Record<string, CertificateIdentity | undefined> = {
  anonymous: undefined,
  worker: WORKER,
  manager: MANAGER,
  /** Its certificate has yet to follow the role that it has now. */
  demoted: { ...MANAGER, nodeId: 'demoted' },
  promoted: { ...WORKER, nodeId: 'promoted' },
  removed: { ...MANAGER, nodeId: 'gone' },
  foreign: { ...MANAGER, clusterId: 'c2' },
  unknown: { ...MANAGER, nodeId: 'x' },
};

/**
 * Who may call what. Of `Raft` and of `Leave`, the Raft log decides more: see `PeerGate`. Nobody calls
 * `Control`: what managers pass on of it travels in `ControlStream`.
 */
const TABLE = `
                                      anonymous worker manager demoted promoted removed foreign unknown
CA/GetRootCACertificate                yes      yes    yes     yes     yes      no      no      yes
CA/GetUnlockKey                        no       no     yes     no      no       no      no      no
NodeCA/IssueNodeCertificate            yes      yes    yes     yes     yes      no      no      yes
NodeCA/RenewExpiredCertificate         yes      yes    yes     yes     yes      no      no      yes
NodeCA/NodeCertificateStatus           yes      yes    yes     yes     yes      no      no      yes
NodeCA/Withdraw                        no       yes    yes     yes     yes      no      no      no
NodeCA/CheckJoin                       no       yes    yes     yes     yes      no      no      no
Dispatcher/Session                     no       yes    yes     yes     yes      no      no      no
Dispatcher/Heartbeat                   no       yes    yes     yes     yes      no      no      no
Dispatcher/UpdateTaskStatus            no       yes    yes     yes     yes      no      no      no
Dispatcher/Heartbeats                  no       yes    yes     yes     yes      no      no      no
Dispatcher/UpdateTaskStatuses          no       yes    yes     yes     yes      no      no      no
Dispatcher/Assignments                 no       yes    yes     yes     yes      no      no      no
Dispatcher/NeededImages                no       yes    yes     yes     yes      no      no      no
Dispatcher/ClaimedVolumes              no       yes    yes     yes     yes      no      no      no
Dispatcher/ReportSamples               no       yes    yes     yes     yes      no      no      no
Dispatcher/ReportVolumes               no       yes    yes     yes     yes      no      no      no
Dispatcher/RemovedVolumes              no       yes    yes     yes     yes      no      no      no
Dispatcher/Leave                       no       yes    yes     yes     yes      no      no      no
ResourceAllocator/AttachNetwork        no       yes    yes     yes     yes      no      no      no
ResourceAllocator/DetachNetwork        no       yes    yes     yes     yes      no      no      no
LogBroker/ListenSubscriptions          no       yes    yes     yes     yes      no      no      no
LogBroker/PublishLogs                  no       yes    yes     yes     yes      no      no      no
GossipTunnel/Open                      no       yes    yes     yes     yes      no      no      no
ApiTunnel/Open                         no       yes    yes     yes     yes      no      no      no
Logs/SubscribeLogs                     no       no     yes     no      no       no      no      no
ControlStream/Forward                  no       no     yes     no      no       no      no      no
Raft/StreamMessages                    no       no     yes     yes     no       no      no      yes
Raft/StreamSnapshot                    no       no     yes     yes     no       no      no      yes
Raft/ResolveAddress                    no       no     yes     no      no       no      no      no
Raft/Health                            no       no     yes     no      no       no      no      no
RaftMembershipService/Join             no       no     yes     no      no       no      no      no
RaftMembershipService/Leave            no       no     yes     yes     no       no      no      yes
`;

/** Metadata as the server sees it after `peer` sent `claims`. */
function received(peer: CertificateIdentity | undefined, claims: Record<string, string> = {}) {
  const metadata = new Metadata();
  for (const [key, value] of Object.entries(claims)) metadata.set(key, value);
  identifyCaller(metadata, peer, '10.0.0.9');
  return metadata;
}

function check(path: string, metadata: Metadata, peer: CertificateIdentity | undefined): void {
  authorize(components, { path, rule: METHOD_RULES[path] }, metadata, peer);
}

/** The paths of all methods in proto/swarm. */
async function methodsOfContracts(): Promise<string[]> {
  const directory = new URL('../../../../../proto/gen/swarm/', import.meta.url);
  const paths = (await readdir(directory))
    .filter((file) => /\.[tj]s$/.test(file) && !file.endsWith('.d.ts'))
    .map(async (file) => {
      const module = (await import(new URL(file, directory).href)) as Record<string, object>;
      return (
        Object.entries(module)
          .filter(([name]) => name.endsWith('Service'))
          .flatMap(([, service]) => Object.values(service).map(({ path }) => path))
          // Of the message `Service` there is something with this name too.
          .filter((path): path is string => typeof path === 'string')
      );
    });
  return (await Promise.all(paths)).flat();
}

const [header = [], ...rows] = TABLE.trim()
  .split('\n')
  .map((line) => line.trim().split(/\s+/));

test('every method of every contract has a rule and a row', async () => {
  const served = (await methodsOfContracts()).filter((path) => !path.startsWith('/swarm.Control/'));
  assert.ok(served.length > 20);
  assert.deepEqual(Object.keys(METHOD_RULES).sort(), served.sort());
  assert.deepEqual(rows.map(([method]) => `/swarm.${method}`).sort(), served.sort());
  assert.deepEqual(header, Object.keys(CALLERS));
});

for (const [method, ...answers] of rows) {
  test(`${method} is for those in the table, also by way of a manager`, () => {
    const path = `/swarm.${method}`;
    for (const [i, who] of header.entries()) {
      const peer = CALLERS[who];
      const straight = () => check(path, received(peer), peer);
      const forwarded = forwardingMetadata(received(peer), MANAGER);
      const forwarder = { ...MANAGER, nodeId: 'm2' };
      identifyCaller(forwarded, forwarder, '10.0.0.1');
      for (const call of [straight, () => check(path, forwarded, forwarder)]) {
        if (answers[i] === 'yes') assert.doesNotThrow(call, who);
        else assert.throws(call, { name: 'SwarmError' }, who);
      }
    }
  });
}

test('a method without a rule is refused to all', () => {
  for (const peer of Object.values(CALLERS)) {
    assert.throws(() => check('/swarm.Other/Method', received(peer), peer), {
      code: 'SWM_PERMISSION_DENIED',
    });
  }
});

test('who is refused learns why', () => {
  const reasons = { anonymous: 'SWM_UNAUTHENTICATED', unknown: 'SWM_NOT_FOUND' };
  for (const [who, code] of Object.entries(reasons)) {
    const peer = CALLERS[who];
    assert.throws(() => check('/swarm.Dispatcher/Heartbeat', received(peer), peer), { code });
  }
  const { removed } = CALLERS;
  assert.throws(() => check('/swarm.Dispatcher/Heartbeat', received(removed), removed), {
    code: 'SWM_PERMISSION_DENIED',
    message: 'Permission denied: node gone was removed from swarm',
  });
});

test('the caller is the peer, with its address', () => {
  assert.deepEqual(findCaller({ metadata: received(WORKER) }), { ...WORKER, addr: '10.0.0.9' });
});

const CLAIMS = {
  'swarm-caller-node': 'm1',
  'swarm-caller-ou': 'swarm-manager',
  'swarm-caller-cluster': 'c1',
  'swarm-forwarded-by': 'm1',
};

test('identity claims of workers and anonymous callers are ignored', () => {
  assert.equal(findCaller({ metadata: received(WORKER, CLAIMS) })?.nodeId, 'w1');
  assert.equal(findCaller({ metadata: received(undefined, CLAIMS) }), undefined);
  assert.equal(forwardedBy({ metadata: received(undefined, CLAIMS) }), '');
});

test('nor does a node that is no manager any more call for others', () => {
  for (const who of ['demoted', 'removed', 'unknown']) {
    const peer = CALLERS[who];
    for (const path of Object.keys(METHOD_RULES)) {
      // For the one that is called for, another manager may do it.
      assert.throws(() => check(path, received(peer, CLAIMS), peer), { code: 'SWM_UNAVAILABLE' });
    }
  }
});

test('a manager forwards the identity that it saw', () => {
  const sent = forwardingMetadata(received(WORKER), MANAGER);
  identifyCaller(sent, { ...MANAGER, nodeId: 'm2' }, '10.0.0.1');
  assert.deepEqual(findCaller({ metadata: sent }), { ...WORKER, addr: '10.0.0.9' });
  assert.equal(forwardedBy({ metadata: sent }), 'm2');
});

test('before a manager has a cluster in its store, certificates alone count', () => {
  const nodeAccess = { ...unused, of: () => undefined };
  const path = '/swarm.Raft/Health';
  const ask = (peer: CertificateIdentity) =>
    authorize(
      { ...components, nodeAccess },
      { path, rule: METHOD_RULES[path] },
      received(peer),
      peer,
    );
  ask(MANAGER);
  assert.throws(() => ask(WORKER), { code: 'SWM_PERMISSION_DENIED' });
});
