import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGenericResources } from '../../../../swarmd/machine/generic-resources.ts';
import { describeNode } from '../../../../swarmd/membership/node-description.ts';
import { SYSTEM } from '../api/bench.ts';

const gpu = (value: string) => ({ resource: { $case: 'named', named: { kind: 'gpu', value } } });
const disks = { resource: { $case: 'discrete', discrete: { kind: 'disk', value: 3 } } };

test('what a node offers is named one by one, or an amount', () => {
  const offered = parseGenericResources(['gpu=GPU-1', 'disk=3', 'gpu=GPU-2']);
  assert.deepEqual(offered, [gpu('GPU-1'), gpu('GPU-2'), disks]);
  const refuses = (message: RegExp, ...terms: string[]) =>
    assert.throws(() => parseGenericResources(terms), message);
  refuses(/Expected kind=value/, 'gpu');
  refuses(/Expected kind=value/, 'gpu=1=2');
  refuses(/gpu must be one count or a list of distinct names, not GPU-1, 2/, 'gpu=GPU-1', 'gpu=2');
  assert.deepEqual(parseGenericResources(['gpu=vendor.com/gpu=0']), [gpu('vendor.com/gpu=0')]);
  refuses(/device \/dev\/a is offered twice/, 'gpu=/dev/a', 'big=/dev/a:/dev/b');
  refuses(/not GPU-1, GPU-1/, 'gpu=GPU-1', 'gpu=GPU-1');
});

test('managers are told what a node offers', () => {
  const system = { ...SYSTEM, genericResources: parseGenericResources(['disk=3']) };
  const none = Buffer.alloc(0);
  const gossip = {
    peerId: '',
    proof: none,
    addr: '',
    dataPathAddr: '',
    espNonce: none,
    routes: [],
    portsInUse: [],
    wireguardKey: none,
  };
  const tls = { rootCaPem: '', issuer: undefined };
  assert.deepEqual(describeNode(system, gossip, tls).resources?.generic, [disks]);
});
