import 'reflect-metadata';
import assert from 'node:assert/strict';
import { chmod, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { isSwarmError } from '../../../../common/base/errors.ts';
import {
  apiAddresses,
  clusterAddresses,
  metricsAddress,
} from '../../../../swarmd/options/api-addresses.ts';
import { tempDir } from '../../../support/cleanup.ts';
import { tlsFiles } from '../../../support/tls-files.ts';

const FLAGS = ['tlscacert', 'tlscert', 'tlskey'] as const;
type Flags = Partial<Record<(typeof FLAGS)[number], string>>;

const LOCAL = ['127.0.0.1:2375', '127.1.2.3:2375', '[::1]:2375', 'localhost:2375'];
const REMOTE = [
  '0.0.0.0:2375',
  '[::]:2375',
  ':2375',
  '10.1.2.3:2375',
  'node-1:2375',
  '[fe80::1]:1',
];

/** How each address is served, or in which words it is refused. */
function outcome(host: readonly string[], flags: Flags): string {
  try {
    const addresses = apiAddresses({ host, runDir: '/run/swarm', ...flags });
    return addresses.map((one) => (one.kind === 'tcp' ? tlsOf(one.tls) : 'file')).join();
  } catch (error) {
    assert.ok(isSwarmError(error, 'SWM_INVALID_ARGUMENT'), String(error));
    return `${error.message} ${error.hint ?? ''}`;
  }
}

function tlsOf(tls: object | undefined): string {
  if (!tls) return 'plain';
  const complete = Object.values(tls).every((pem) => pem.includes('-----BEGIN'));
  return complete && Object.keys(tls).length === 3 ? 'client certificates' : 'TLS for anybody';
}

test('access to the API: every address with every set of flags', async (t) => {
  const dir = await tempDir(t);
  await tlsFiles(dir);
  const files = { tlscacert: 'ca.pem', tlscert: 'cert.pem', tlskey: 'key.pem' };
  const line = (host: string, given: Flags = {}) =>
    ['swarmd -H', host, ...FLAGS.map((flag) => `--${flag} ${given[flag] ?? files[flag]}`)].join(
      ' ',
    );
  for (let set = 0; set < 8; set += 1) {
    const given = FLAGS.filter((_, bit) => set & (1 << bit));
    const flags: Flags = Object.fromEntries(given.map((flag) => [flag, join(dir, files[flag])]));
    for (const address of [...LOCAL, ...REMOTE]) {
      const host = `tcp://${address}`;
      const found = outcome([host], flags);
      const what = `${host} ${given.join(' ')}: ${found}`;
      if (set === 7) assert.equal(found, 'client certificates', what);
      else if (set === 0 && LOCAL.includes(address)) assert.equal(found, 'plain', what);
      else {
        for (const flag of FLAGS) assert.equal(found.includes(`--${flag} `), true, what);
        assert.ok(found.includes(line(host, flags)), what);
      }
    }
    const unix = outcome(['unix:///x.sock'], flags);
    if (set === 0) assert.equal(unix, 'file');
    else assert.match(unix, set === 7 ? /require a tcp:\/\/ address in -H/ : / (is|are) missing/);
  }
  assert.equal(outcome([], {}), 'file');
  for (const wrong of ['fd://3', 'unix://x.sock', 'tcp://1.2.3.4:99999', '0.0.0.0:2375']) {
    assert.match(outcome([wrong], {}), /use unix:\/\/\/path, tcp:\/\/host:port or fd:\/\//);
  }
});

test('files that are not what their flag says are refused', async (t) => {
  const dir = await tempDir(t);
  await tlsFiles(dir);
  const paths = { tlscacert: 'ca', tlscert: 'cert', tlskey: 'key' };
  const flags: Flags = Object.fromEntries(
    Object.entries(paths).map(([flag, name]) => [flag, join(dir, `${name}.pem`)]),
  );
  const host = ['tcp://0.0.0.0:2376'];
  const other = await tempDir(t);
  const stranger = await tlsFiles(other);
  assert.match(outcome(host, { ...flags, tlskey: join(other, 'key.pem') }), /is not the key of/);
  assert.match(
    outcome(host, { ...flags, tlscert: '/none.pem' }),
    /none.pem: there is no such file/,
  );
  await chmod(join(dir, 'key.pem'), 0o604);
  assert.match(outcome(host, flags), /the key is world-readable.*chmod 600/);
  await chmod(join(dir, 'key.pem'), 0o640);
  assert.equal(outcome(host, flags), 'client certificates');
  // An empty file would stand for every authority in the world.
  for (const text of ['', 'nothing', stranger.key]) {
    await writeFile(join(dir, 'ca.pem'), text);
    assert.match(
      outcome(host, flags),
      /--tlscacert .*ca.pem: the file contains no PEM certificate/,
    );
  }
});

test('metrics have a default port, and listen everywhere without a host', () => {
  assert.deepEqual(metricsAddress('10.0.0.1'), { kind: 'tcp', host: '10.0.0.1', port: 9323 });
  assert.deepEqual(metricsAddress(':9324'), { kind: 'tcp', host: '', port: 9324 });
  assert.throws(() => metricsAddress(''), { code: 'SWM_INVALID_ARGUMENT' });
});

test('the sockets that systemd passes are served, unless others are named', () => {
  const surroundings = {
    passed: [3, 4].map((fd) => ({ fd, path: `/${fd}`, isPackaged: false })),
    groups: '',
  };
  const addresses = (...host: string[]) =>
    apiAddresses({ host, runDir: '/run/swarm' }, surroundings);
  const passed = [3, 4].map((fd) => ({ kind: 'passed', fd }));
  const unix = { kind: 'unix', path: '/x.sock', gid: undefined };
  assert.deepEqual(addresses(), passed);
  assert.deepEqual(addresses('unix:///x.sock'), [unix]);
  assert.deepEqual(addresses('fd://', 'unix:///x.sock'), [...passed, unix]);
  const none = () => apiAddresses({ host: ['fd://'], runDir: '/run/swarm' });
  assert.throws(none, { message: 'systemd passed no socket for fd://' });
});

test('a passed socket serves the paths that name it, with the configured group', async (t) => {
  const runDir = await tempDir(t);
  const [api = '', cluster = '', link = ''] = ['swarmd', 'cluster', 'docker'].map((name) =>
    join(runDir, `${name}.sock`),
  );
  await writeFile(api, '');
  await symlink('swarmd.sock', link);
  const passed = [api, cluster].map((path, index) => ({ fd: 3 + index, path, isPackaged: true }));
  const environment = { passed, groups: 'swarm:x:998:\n' };
  const served = [{ kind: 'passed', fd: 3, group: { path: api, gid: 998 } }];
  for (const host of [[], ['fd://'], [`unix://${link}`], [`unix://${api}`, `unix://${link}`]]) {
    assert.deepEqual(apiAddresses({ host, runDir }, environment), served, host.join());
  }
  assert.deepEqual(clusterAddresses({ host: [], runDir, group: '7' }, [], environment), [
    { kind: 'passed', fd: 4, group: { path: cluster, gid: 7 } },
  ]);
  assert.deepEqual(apiAddresses({ host: [], runDir: '/other' }, environment), [
    ...served,
    { kind: 'unix', path: '/other/swarmd.sock', gid: 998 },
  ]);
});

test('the socket is for the group that is named, or else for swarm where there is one', () => {
  const gidOf = (group: string | undefined, groups: string) => {
    const [address] = apiAddresses({ host: [], runDir: '/r', group }, { passed: [], groups });
    return address?.kind === 'unix' ? address.gid : 'no file';
  };
  const groups = 'root:x:0:\nswarm:x:998:ann\nadm:x:4:\n';
  assert.equal(gidOf(undefined, groups), 998);
  assert.equal(gidOf(undefined, 'root:x:0:\n'), undefined);
  assert.equal(gidOf('adm', groups), 4);
  assert.equal(gidOf('1234', groups), 1234);
  assert.throws(() => gidOf('admins', groups), { message: 'group admins does not exist' });
});

test('the cluster is served to whom the node is, and never without certificates', async (t) => {
  const dir = await tempDir(t);
  await tlsFiles(dir);
  const file = (name: string) => join(dir, `${name}.pem`);
  const served = (host: string, tls: Flags) => {
    const flags = { host: [host], runDir: '/run/swarm', group: 'docker', ...tls };
    const groups = 'docker:x:42:\n';
    return clusterAddresses(flags, apiAddresses(flags, { passed: [], groups }), {
      passed: [],
      groups,
    });
  };
  const socket = { kind: 'unix', path: '/run/swarm/cluster.sock', gid: 42 };
  assert.deepEqual(served('tcp://127.0.0.1:2375', {}), [socket]);
  const tls = { tlscacert: file('ca'), tlscert: file('cert'), tlskey: file('key') };
  const [first, remote] = served('tcp://0.0.0.0:2376', tls);
  assert.deepEqual(first, socket);
  assert.ok(remote?.kind === 'tcp' && remote.tls);
  assert.deepEqual([remote.host, remote.port], ['0.0.0.0', 3376]);
});
