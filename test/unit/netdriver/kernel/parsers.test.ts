import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { describe, test } from 'node:test';
import { flowArguments, replySources } from '../../../../netdriver/kernel/conntrack/arguments.ts';
import { parseTrackerDrops } from '../../../../netdriver/kernel/drop-counts.ts';
import { parseDrops } from '../../../../netdriver/kernel/iptables/legacy-drops.ts';
import { parseElements } from '../../../../netdriver/kernel/nftables/nft-json.ts';
import {
  countConnections,
  listeners,
  parseListeners,
} from '../../../../netdriver/kernel/sockets/listeners.ts';
import { inodeOf } from '../../../../netdriver/kernel/sockets/port-owner.ts';
import { LOOPBACK } from '../../../support/loopback.ts';

describe('what the kernel and its tools print', () => {
  test('the inode of a socket by its port: of listeners for TCP, of any for UDP', () => {
    const rows = [
      '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt uid timeout inode',
      '   0: 0100007F:1F90 0100007F:9999 01 00000000:00000000 00:00000000 00000000 0 0 111 1',
      '   1: 00000000:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 222 1',
    ];
    assert.equal(inodeOf(rows, 'tcp', 8080), '222');
    assert.equal(inodeOf(rows, 'udp', 8080), '111');
    assert.equal(inodeOf(rows, 'tcp', 80), undefined);
  });

  test('who listens, of either family, and not who is connected', () => {
    const rows = [
      '  sl  local_address rem_address   st',
      '   0: 0100007F:1F90 00000000:0000 0A',
      '   1: 0100007F:1F91 0100007F:9999 01',
      '   2: 00000000000000000000000001000000:0050 00000000000000000000000000000000:0000 0A',
    ].join('\n');
    const found = parseListeners(rows, 'tcp').map(({ address, port }) => `${address} ${port}`);
    assert.deepEqual(found, ['127.0.0.1 8080', '::1 80']);
  });

  test('every listener of this host is found, among more than a page of connections', async (t) => {
    const servers = Array.from({ length: 60 }, () => createServer().listen(0, LOOPBACK));
    await Promise.all(servers.map((server) => once(server, 'listening')));
    const ports = servers.map((server) => (server.address() as AddressInfo).port);
    const clients = ports.map((port) => connect(port, LOOPBACK));
    t.after(() => {
      for (const client of clients) client.destroy();
      for (const server of servers) server.close();
    });
    await Promise.all(clients.map((client) => once(client, 'connect')));
    const found = listeners().filter(
      ({ address, protocol }) => address === LOOPBACK && protocol === 'tcp',
    );
    assert.deepEqual(
      ports.filter((port) => !found.some((one) => one.port === port)),
      [],
    );
  });

  test('connections to an address, also of sockets of IPv6', () => {
    const rows = [
      '  sl  local_address rem_address   st',
      '   0: 0100007F:1F90 0201000A:0050 01',
      '   1: 0000000000000000FFFF00000100007F:1F91 0000000000000000FFFF00000201000A:0050 06',
      '   2: 0201000A:0050 0100007F:1F90 01',
      '   3: 0100007F:1F92 0201000A:0051 01',
    ].join('\n');
    assert.equal(countConnections(rows, '10.0.1.2', 80), 2);
  });

  test('what dropped packets in iptables-legacy: rules and policies', () => {
    const listing = [
      '-P INPUT DROP -c 5 300',
      '-P OUTPUT ACCEPT -c 2 966',
      '-A INPUT -p tcp -m tcp --dport 99 -c 7 420 -j DROP',
      '-A INPUT -c 1 60 -j REJECT --reject-with icmp-port-unreachable',
      '-A INPUT -i lo -c 1 60 -j ACCEPT',
    ].join('\n');
    assert.deepEqual(
      parseDrops(listing).map(({ by, packets }) => [by.chain.split(' ')[1], by.rule, packets]),
      [
        ['INPUT', '', 5],
        ['INPUT', '-p tcp -m tcp --dport 99 -j DROP', 7],
        ['INPUT', '-j REJECT --reject-with icmp-port-unreachable', 1],
      ],
    );
  });

  test('the connections that the tracker of all processors threw away', () => {
    const listing = [
      'entries  clashres found insert_failed drop early_drop ',
      '00000002  00000000 00000001 00000000 0000000a 00000001 ',
      '00000002  00000000 00000001 00000000 00000006 00000000 ',
    ].join('\n');
    assert.deepEqual(
      parseTrackerDrops(listing).map(({ by, packets }) => [by.chain, packets]),
      [
        ['conntrack (drop)', 16],
        ['conntrack (early_drop)', 1],
      ],
    );
  });

  test('the elements of a map, plain or in parts', () => {
    const listing = {
      nftables: [
        { metainfo: { version: '1.0.6' } },
        {
          map: {
            type: ['inet_proto', 'inet_service'],
            elem: [
              [{ concat: ['tcp', 80] }, { concat: ['10.0.0.1', 8080] }],
              [{ concat: [17, 6] }, { concat: ['10.0.0.1', 6] }],
              ['a', 1],
            ],
          },
        },
      ],
    };
    assert.deepEqual(parseElements(JSON.stringify(listing)), [
      { key: ['tcp', '80'], value: ['10.0.0.1', '8080'] },
      { key: ['udp', '6'], value: ['10.0.0.1', '6'] },
      { key: ['a'], value: ['1'] },
    ]);
    assert.deepEqual(parseElements('{"nftables":[{"map":{"name":"m"}}]}'), []);
  });

  test('flows are named in the words of conntrack(8)', () => {
    assert.deepEqual(
      flowArguments({ protocol: 'udp', originalDestination: '10.0.1.2', originalPort: 53 }),
      ['-f', 'ipv4', '-p', 'udp', '--orig-dst', '10.0.1.2', '--orig-port-dst', '53'],
    );
    assert.deepEqual(flowArguments({ replySource: 'fd00::3' }), [
      '-f',
      'ipv6',
      '--reply-src',
      'fd00::3',
    ]);
  });

  test('who answers a flow is the second source that conntrack(8) prints', () => {
    const listing = [
      'udp      17 29 src=10.0.1.11 dst=10.0.1.2 sport=9 dport=53 src=10.0.1.10 dst=10.0.1.202 sport=53 dport=9 use=1',
      'tcp      6 99 ESTABLISHED src=192.0.2.1 dst=10.0.1.2 sport=8 dport=80 [UNREPLIED] src=10.0.1.12 dst=10.0.1.202 sport=80 dport=8 use=1',
    ].join('\n');
    assert.deepEqual([...replySources(listing)], ['10.0.1.10', '10.0.1.12']);
    assert.deepEqual([...replySources('')], []);
  });
});
