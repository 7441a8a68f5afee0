import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigFile } from '../../../../swarmd/options/config-file.ts';
import { daemonOptions } from '../../../../swarmd/options/options.ts';

function read(text: string): Record<string, unknown> {
  const found = new ConfigFile({ path: 'swarmd.yaml', text }).read(daemonOptions);
  return Object.fromEntries(Array.from(found, ([{ key }, value]) => [key, value]));
}

test('a file has the options by their names, as one value, a list or a map', () => {
  const text = `
# Nothing but text: 1.10 stays 1.10, and no is no.
log-level: debug
gossip-port: 7947
insecure-registry: ["registry.example:5000", 10.1.0.0/16]
host: unix:///run/swarm/swarmd.sock
label: {version: 1.10, ssd: no}
node-generic-resource:
  gpu: [GPU-1, GPU-2]
  disk: 3
`;
  assert.deepEqual(read(text), {
    'log-level': 'debug',
    'gossip-port': 7947,
    'insecure-registry': ['registry.example:5000', '10.1.0.0/16'],
    host: ['unix:///run/swarm/swarmd.sock'],
    label: ['version=1.10', 'ssd=no'],
    'node-generic-resource': ['gpu=GPU-1', 'gpu=GPU-2', 'disk=3'],
  });
  assert.deepEqual(read('label: [rack=a12]\nhost: []'), { label: ['rack=a12'], host: [] });
  for (const empty of ['', '# nothing\n', '---\n']) assert.deepEqual(read(empty), {});
});

const FAULTS: readonly [text: string, message: RegExp][] = [
  [
    '\n  labels: {a: b}',
    /^swarmd.yaml:2:3: unknown option "labels"; valid options are state-dir, /,
  ],
  ['config: other.yaml', /^swarmd.yaml:1:1: unknown option "config"/],
  ['log-level: info\ngossip-port: 99999', /^swarmd.yaml:2:14: gossip-port: Expected a port from 1/],
  ['log-level: loud', /:1:12: log-level: Expected one of trace, debug, info, warn, error/],
  ['label: {rack:a12}', /:1:9: "rack:a12" has no value: .* a space after the colon/],
  ['label: rack=a12, disk=ssd', /:1:8: label looks like several pairs/],
  ['label: {rack: “a12”}', /:1:15: label: Replace the curly quotes/],
  ['state-dir: ~/swarm', /:1:12: state-dir: "~" and variables are not expanded/],
  ['tlskey: $HOME/key.pem', /:1:9: tlskey: "~" and variables are not expanded/],
  ['insecure-registry: a:5000;b:5000', /:1:20: insecure-registry: Expected host/],
  ['cluster-api: nope', /:1:14: cluster-api: Expected true or false/],
  ['balancer: haproxy', /:1:11: balancer: Expected nftables or ipvs/],
  ['log-level: [info]', /:1:12: log-level must be one value, as in "log-level: info"$/],
  ['log-level:', /: log-level must be one value/],
  ['label: {a: {b: c}}', /:1:12: label must be a list, as in "label: {rack: a12, disk: ssd}"$/],
  ['label: rack', /:1:8: label: Expected key=value/],
  ['insecure-registry: {a: b}', /:1:20: insecure-registry must be a list/],
  ['host:\n  - unix:///a.sock\n  - 0.0.0.0:2375', /:3:5: host: cannot listen on 0.0.0.0:2375/],
  [
    'node-generic-resource: {gpu: [a, a]}',
    /:1:34: node-generic-resource: gpu must be one count or/,
  ],
  ['log-level: info\nlog-level: warn', /^swarmd.yaml:2:1: Map keys must be unique/],
  ['label: [a=b', /^swarmd.yaml:\d+:\d+: Flow sequence/],
  ['- log-level', /^swarmd.yaml:1:1: expected "name: value"/],
];

for (const [text, message] of FAULTS) {
  test(`refused, with its place: ${JSON.stringify(text)}`, () => {
    assert.throws(() => read(text), { code: 'SWM_INVALID_ARGUMENT', message });
  });
}

test('values are read as people type them', () => {
  const text = `
cluster-api: False
image-exchange: no
log-level: WARNING
balancer: IPVS
metrics-addr: :9323
insecure-registry: a:5000,b:5000, HTTP://C:5000/
host: unix:///a b.sock, tcp://127.0.0.1:2375
label:
#  - rack=a12
`;
  assert.deepEqual(read(text), {
    'cluster-api': 'false',
    'image-exchange': 'false',
    'log-level': 'warn',
    balancer: 'ipvs',
    'metrics-addr': ':9323',
    'insecure-registry': ['a:5000', 'b:5000', 'c:5000'],
    host: ['unix:///a b.sock', 'tcp://127.0.0.1:2375'],
    label: [],
  });
  assert.deepEqual(read('label: "dn=ou=a,dc=b"'), { label: ['dn=ou=a,dc=b'] });
});
