import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import type { Membership } from '../../../../swarmd/membership/membership.ts';
import type { NodeRecord } from '../../../../swarmd/membership/node-files.ts';
import { NodeState } from '../../../../swarmd/membership/node-state.ts';

const record = { advertiseAddr: '[fd00::1]:2377' } as NodeRecord;

/** As much of a membership as is looked at. */
function memberOf(more: object = {}): Membership {
  return { nodeId: 'n1', role: NodeRole.WORKER, record, problem: '', ...more } as Membership;
}

test('outside of a swarm, all is empty', () => {
  assert.deepEqual(new NodeState().state(), {
    nodeId: '',
    nodeAddr: '',
    localNodeState: 'inactive',
    role: 'none',
    error: '',
    remoteManagers: [],
  });
});

test('as a member it is who the certificate says, and knows the managers of its session', () => {
  const status = new NodeState();
  const peers = [{ peer: { nodeId: 'm1', addr: '10.0.0.1:2377' } }, { peer: undefined }];
  status.membership = memberOf({ session: { managers: peers } });
  status.set('active');
  assert.deepEqual(status.state(), {
    nodeId: 'n1',
    nodeAddr: 'fd00::1',
    localNodeState: 'active',
    role: 'worker',
    error: '',
    remoteManagers: [{ nodeId: 'm1', addr: '10.0.0.1:2377' }],
  });
});

test('a manager knows the others by its log, also without a session', () => {
  const status = new NodeState();
  const members = [{ nodeId: 'm1', addr: '10.0.0.1:2377', raftId: 7 }];
  const manager = { members: () => members };
  status.membership = memberOf({ role: NodeRole.MANAGER, manager });
  assert.deepEqual(status.state().remoteManagers, [{ nodeId: 'm1', addr: '10.0.0.1:2377' }]);
});

test('of what is wrong, the failure to start comes before trouble, and that before the manager', () => {
  const status = new NodeState();
  const failure = new SwarmError('SWM_UNAVAILABLE', 'The disk is full', { hint: 'Make room.' });
  const manager = { failure, members: () => [] };
  status.membership = memberOf({ role: NodeRole.MANAGER, manager });
  status.set('active');
  assert.equal(status.state().error, 'The disk is full. Make room.');
  status.membership = memberOf({ manager, problem: 'refused' });
  assert.equal(status.state().error, 'refused');
  assert.ok(status.manager);
  status.set('error', 'no');
  assert.equal(status.state().error, 'no');
  status.set('pending');
  assert.equal(status.state().error, 'refused', 'a failure lasts until the next attempt');
});

test('a locked manager is still known', () => {
  const status = new NodeState();
  status.lock({ nodeId: 'n7', record });
  const { nodeId, nodeAddr, localNodeState, role } = status.state();
  assert.deepEqual(
    [nodeId, nodeAddr, localNodeState, role],
    ['n7', 'fd00::1', 'locked', 'manager'],
  );
  status.open();
  assert.equal(status.locked, undefined);
  assert.equal(status.state().role, 'none');
});

test('what is damaged is said with its remedy, until nothing of it is left', () => {
  const status = new NodeState();
  status.membership = memberOf();
  const damage = new SwarmError('SWM_DAMAGED', 'x.json is cut off.', { hint: 'Leave.' });
  status.damaged(damage);
  assert.equal(status.membership, undefined);
  assert.equal(status.damage, damage);
  const { localNodeState, error } = status.state();
  assert.deepEqual([localNodeState, error], ['error', 'x.json is cut off. Leave.']);
  status.open();
  assert.equal(status.damage, undefined);
});

test('whoever listens hears of each change, until he stops', () => {
  const status = new NodeState();
  const heard: string[] = [];
  const stop = status.onChange(() => heard.push(status.phase));
  status.set('pending');
  status.lock({ nodeId: 'n1', record });
  status.damaged(new SwarmError('SWM_DAMAGED', 'x'));
  status.notify();
  stop();
  status.set('inactive');
  assert.deepEqual(heard, ['pending', 'locked', 'error', 'error']);
});
