import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InterfaceAddress } from '../../../../swarmd/machine/addresses.ts';
import { AddressWatch } from '../../../../swarmd/membership/addresses/address-watch.ts';
import {
  TAKEOVER_AFTER_MS,
  TakeoverTimer,
} from '../../../../swarmd/membership/addresses/clone-state.ts';
import type { NodeRecord } from '../../../../swarmd/membership/node-files.ts';
import { followInterface } from '../../../../swarmd/membership/relocation.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const at = (ifname: string, address: string, usable = true): InterfaceAddress => ({
  ifname,
  address,
  family: address.includes(':') ? 6 : 4,
  usable,
});

const RECORD: NodeRecord = {
  listenAddr: '0.0.0.0:2377',
  advertiseAddr: '10.1.0.5:2377',
  advertiseInterface: 'eth0',
  dataPathAddr: '10.1.0.5',
  dataPathPort: 4789,
  managers: ['10.1.0.5:2377', '10.1.0.6:2377'],
};

test('a node notes which interface has its address', () => {
  const { advertiseInterface, ...unnoted } = RECORD;
  assert.equal(advertiseInterface, 'eth0');
  assert.deepEqual(
    followInterface(unnoted, [at('eth1', '10.2.0.5'), at('eth0', '10.1.0.5')]),
    RECORD,
  );
  assert.deepEqual(followInterface(RECORD, [at('eth9', '10.1.0.5')]).advertiseInterface, 'eth9');
});

test('it follows that interface to another address', () => {
  const followed = followInterface(RECORD, [at('eth1', '10.2.0.5'), at('eth0', '10.1.0.77')]);
  assert.deepEqual(followed, {
    ...RECORD,
    advertiseAddr: '10.1.0.77:2377',
    dataPathAddr: '10.1.0.77',
  });
  const bound = { ...RECORD, listenAddr: '10.1.0.5:4000', dataPathAddr: '10.2.0.5' };
  const { listenAddr, dataPathAddr } = followInterface(bound, [at('eth0', '10.1.0.77')]);
  assert.deepEqual([listenAddr, dataPathAddr], ['10.1.0.77:4000', '10.2.0.5']);
});

test('with IPv6 too', () => {
  const record = { ...RECORD, advertiseAddr: '[fd00::5]:2377', dataPathAddr: 'fd00::5' };
  const interfaces = [
    at('eth0', '10.1.0.77'),
    at('eth0', 'fe80::1', false),
    at('eth0', 'fd00::77'),
  ];
  const { advertiseAddr, dataPathAddr } = followInterface(record, interfaces);
  assert.deepEqual([advertiseAddr, dataPathAddr], ['[fd00::77]:2377', 'fd00::77']);
});

test('it stays where it is when where it went cannot be told for sure', () => {
  const { advertiseInterface: _unknown, ...translated } = RECORD;
  for (const [record, ...interfaces] of [
    [translated, at('eth0', '10.1.0.77')],
    [RECORD, at('eth1', '10.2.0.5')],
    [RECORD, at('eth0', 'fd00::77')],
    [RECORD, at('eth0', '10.1.0.77', false)],
    [RECORD, at('eth0', '10.1.0.77'), at('eth0', '10.1.0.78')],
    [RECORD],
  ] as [NodeRecord, ...InterfaceAddress[]][]) {
    assert.deepEqual(followInterface(record, interfaces), record);
  }
});

test('a data path address follows its own interface', () => {
  const eth0 = at('eth0', '10.1.0.5');
  const noted = followInterface({ ...RECORD, dataPathAddr: '10.2.0.5' }, [
    eth0,
    at('eth1', '10.2.0.5'),
  ]);
  assert.equal(followInterface(noted, [eth0, at('eth1', '10.2.0.6')]).dataPathAddr, '10.2.0.6');
});

test('a running node waits for its next lease, and ignores a floating or link-local IP', async () => {
  const clock = new VirtualClock();
  const moves = new Set<string>();
  let own = '10.1.0.5';
  const watch = new AddressWatch({
    clock,
    interfaces: () => [at('eth0', '10.1.0.200'), at('eth0', own)],
    changes: { take: () => true, close: () => {} },
    record: () => RECORD,
    onMoved: ({ advertiseAddr }) => moves.add(advertiseAddr),
  });
  watch.start();
  own = '169.254.3.4';
  await clock.advance(2_000);
  assert.equal(watch.isLost, true);
  own = '10.1.0.77';
  await clock.advance(2_000);
  assert.deepEqual([...moves], ['10.1.0.77:2377']);
});

test('the interfaces are listed only after a change, and again if that fails', async (t) => {
  const clock = new VirtualClock();
  const interfaces = t.mock.fn(() => [at('eth0', '10.1.0.5')]);
  const pending = [true];
  const watch = new AddressWatch({
    clock,
    interfaces,
    changes: { take: () => pending.pop() ?? false, close: () => {} },
    record: () => RECORD,
    onMoved: () => assert.fail('the address is unchanged'),
  });
  watch.start();
  await clock.advance(60_000);
  assert.equal(interfaces.mock.callCount(), 2);
  pending.push(true);
  interfaces.mock.mockImplementationOnce(() => assert.fail('too many open files'));
  await clock.advance(60_000);
  assert.equal(interfaces.mock.callCount(), 4);
});

test('only a clone without state replaces an original that stays silent', () => {
  const timer = new TakeoverTimer();
  assert.equal(timer.isDue(0, { hasState: false }), false);
  assert.equal(timer.isDue(TAKEOVER_AFTER_MS, { hasState: true }), false);
  assert.equal(timer.isDue(TAKEOVER_AFTER_MS, { hasState: false }), true);
  timer.reset();
  assert.equal(timer.isDue(TAKEOVER_AFTER_MS, { hasState: false }), false);
});
