import { testCases } from './cases.ts';

const ways = (replyMs: number) => ({ mtu: 1450, ways: [{ replyMs, largest: 1450 }] });
const NODES = [
  { name: 'one', ways: ways(0.46) },
  { name: 'two', ways: ways(1.2) },
  { name: 'three' },
];

const LOST = {
  ...{ from: 'web.1 on one', to: 'db:53/udp', reached: 'no' },
  hops: [
    { at: 'name', what: 'db resolves to 10.0.1.2', isOk: true },
    { at: 'db.1 on two', what: 'no answer', isOk: false },
    { at: 'more', what: '2 others, not tried' },
  ],
  causes: [
    {
      what:
        'A rule drops it, and this sentence goes on until it is wider than a terminal, where it ' +
        'has to be broken.',
      advice: 'Remove it.',
    },
  ],
  notes: ['2 s ago swarmd repaired on two: no device br0'],
};

testCases('networks', [
  {
    args: [
      ...['network', 'create', '--ipv6', '--subnet', '10.9.0.0/24', '--subnet', 'fd09::/64'],
      ...[
        '--gateway',
        'fd09::9',
        '--ip-range',
        'fd09::80/121',
        '--aux-address',
        'r=fd09::8',
        'net',
      ],
    ],
    routes: { 'POST /networks/create': { status: 201, json: { Id: 'id' } } },
    sent: {
      'POST /networks/create': {
        ...{ Name: 'net', Driver: 'bridge', Scope: '', EnableIPv6: true, Options: {}, Labels: {} },
        ...{ Internal: false, Attachable: false, Ingress: false },
        IPAM: {
          Driver: 'default',
          Options: {},
          Config: [
            { Subnet: '10.9.0.0/24' },
            {
              Subnet: 'fd09::/64',
              IPRange: 'fd09::80/121',
              Gateway: 'fd09::9',
              AuxiliaryAddresses: { r: 'fd09::8' },
            },
          ],
        },
      },
    },
    stdout: ['id'],
  },
  {
    args: ['network', 'create', '--aux-address', 'r=10.9.0.9', 'net'],
    code: 1,
    stderr: '--gateway, --ip-range and --aux-address require --subnet\n',
  },
  {
    args: [
      ...['network', 'create', '-d', 'overlay', '--attachable', '--subnet', '10.9.0.0/24'],
      ...['--gateway', '10.9.0.1', '--aux-address', 'r=10.9.0.9', '-o', 'k=v', 'net'],
    ],
    routes: { 'POST /networks/create': { status: 201, json: { Id: 'id', Warning: 'careful' } } },
    sent: {
      'POST /networks/create': {
        Name: 'net',
        Driver: 'overlay',
        Scope: '',
        EnableIPv6: false,
        IPAM: {
          Driver: 'default',
          Options: {},
          Config: [
            { Subnet: '10.9.0.0/24', Gateway: '10.9.0.1', AuxiliaryAddresses: { r: '10.9.0.9' } },
          ],
        },
        Internal: false,
        Attachable: true,
        Ingress: false,
        Options: { k: 'v' },
        Labels: {},
      },
    },
    stdout: 'id\n',
    stderr: 'WARNING: careful\n',
  },
  {
    args: ['network', 'create', '--ipv4=false', '--ipv6', 'six'],
    routes: { 'POST /networks/create': { status: 201, json: { Id: 'id' } } },
    sent: {
      'POST /networks/create': {
        Name: 'six',
        Driver: 'bridge',
        Scope: '',
        EnableIPv4: false,
        EnableIPv6: true,
        IPAM: { Driver: 'default', Options: {}, Config: [] },
        Internal: false,
        Attachable: false,
        Ingress: false,
        Options: {},
        Labels: {},
      },
    },
    stdout: 'id\n',
  },
  {
    args: ['network', 'create', '--gateway', '10.9.0.1', 'x'],
    code: 1,
    stderr: /require --subnet/,
  },
  {
    args: ['network', 'connect', '--ip', '10.0.0.9', '--alias', 'db', 'net', 'web'],
    routes: { 'POST /networks/net/connect': {} },
    sent: {
      'POST /networks/net/connect': {
        Container: 'web',
        EndpointConfig: {
          IPAMConfig: { IPv4Address: '10.0.0.9' },
          Aliases: ['db'],
          DriverOpts: {},
        },
      },
    },
  },
  {
    args: ['network', 'disconnect', '-f', 'net', 'web'],
    routes: { 'POST /networks/net/disconnect': {} },
    sent: { 'POST /networks/net/disconnect': { Container: 'web', Force: true } },
  },
  {
    args: ['network', 'doctor', 'net'],
    routes: { 'GET /cluster/network': { json: { network: 'net', nodes: NODES, troubles: [] } } },
    stdout:
      'Network net: 2 nodes, latency 0.5 to 1.2 ms, path MTU 1450 bytes\nNo problems found.\n',
  },
  {
    args: ['network', 'doctor'],
    routes: {
      'GET /cluster/network': {
        json: { network: 'ingress', nodes: [], troubles: [{ what: 'It is.', advice: 'Do.' }] },
      },
    },
    code: 1,
    stdout: /^Network ingress is not present on any node: .*\n- It is\.\n {2}Do\.\n$/,
  },
  {
    args: ['network', 'doctor', 'secret'],
    routes: {
      'GET /cluster/network': {
        json: {
          network: 'secret',
          nodes: [
            { name: 'one', ways: { ways: [{ encryptedSince: '2026-01-01T02:00:00.000Z' }] } },
            {
              name: 'two',
              ways: {
                ways: ['2026-01-01T02:00:00.000Z', '2026-01-01T01:00:00.000Z'].map((time) => ({
                  encryptedSince: time,
                })),
              },
            },
          ],
          troubles: [],
        },
      },
    },
    stdout: [
      'Network secret: 2 nodes',
      'one: encrypted with 1 other node since 2026-01-01T02:00:00.000Z',
      'two: encrypted with 2 other nodes, all since 2026-01-01T02:00:00.000Z',
      'No problems found.',
    ],
  },
  { args: ['network', 'doctor', '--format', 'yaml'], code: 1, stderr: /only "json"/ },
  {
    args: ['network', 'trace', 'web.1', 'db:53', '--udp'],
    routes: { 'GET /cluster/trace': { json: LOST } },
    asked: ['GET /cluster/trace?from=web.1&to=db:53&protocol=udp'],
    code: 1,
    stdout: [
      'From web.1 on one to db:53/udp',
      '  ok    name: db resolves to 10.0.1.2',
      '  FAILS db.1 on two: no answer',
      '  ?     more: 2 others, not tried',
      'The destination is unreachable:',
      '- A rule drops it, and this sentence goes on until it is wider than a terminal,',
      '  where it has to be broken.',
      '  Remove it.',
      '* 2 s ago swarmd repaired on two: no device br0',
    ],
  },
  {
    args: ['network', 'trace', 'a', 'b', '--format', 'json'],
    routes: { 'GET /cluster/trace': { json: { reached: 'yes' } } },
    stdout: '{"reached":"yes"}\n',
  },
  { args: ['network', 'trace', 'a', 'b', '--format', 'yaml'], code: 1, stderr: /only "json"/ },
  {
    args: ['network', 'inspect', 'nope'],
    code: 1,
    stdout: '[]\n',
    stderr: 'Error response from daemon: network nope not found\n',
  },
]);

const missing = { status: 404, json: { message: 'network gone not found' } };

testCases('network rm', [
  {
    args: ['network', 'rm', 'gone'],
    routes: { 'DELETE /networks/gone': missing },
    stderr: 'Error response from daemon: network gone not found\n',
    code: 1,
  },
  {
    args: ['network', 'rm', '--force', 'gone', 'app'],
    routes: { 'DELETE /networks/gone': missing, 'DELETE /networks/app': { status: 204 } },
    stdout: 'app\n',
  },
  {
    args: ['network', 'rm', '--force', 'used'],
    routes: { 'DELETE /networks/used': { status: 400, json: { message: 'in use' } } },
    stderr: 'Error response from daemon: in use\n',
    code: 1,
  },
]);
