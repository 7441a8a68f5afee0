import 'reflect-metadata';
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, beforeEach, describe, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { leafCommands } from '../../../../packaging/help.ts';
import { offlineContext } from '../../../../packaging/programs.ts';
import { createProgram } from '../../../../swarmctl/program.ts';
import { createDaemonCommand } from '../../../../swarmd/options/options.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { tlsFiles } from '../../../support/tls-files.ts';
import { FakeEngine } from '../fake-engine.ts';
import { run } from '../run.ts';
import { NO_DAEMON } from './docker-cli.ts';

describe('with a local and a remote daemon', async () => {
  const [local, remote] = await Promise.all([FakeEngine.start(), FakeEngine.start()]);
  after(() => Promise.all([local.stop(), remote.stop()]));
  beforeEach(() => {
    local.serve({});
    remote.serve({
      'DELETE /volumes/dup': { status: 204, headers: { Warning: '299 - "careful"' } },
    });
  });
  const cli = (line: string) =>
    run(undefined, line.replaceAll('REMOTE', remote.host).split(' '), {
      env: { SWARM_HOST: local.host },
    });

  test('-H counts in every spelling, and beside every other global option', async () => {
    const lines = [
      '-H=REMOTE',
      '-HREMOTE',
      '-DHREMOTE',
      '--cluster=false -H REMOTE',
      '--tlskey= -H REMOTE',
      '-linfo --host=REMOTE --',
      `-H ${local.host} -H REMOTE`,
    ];
    for (const line of lines) assert.equal((await cli(`${line} volume rm dup`)).code, 0, line);
    assert.deepEqual([local.asked, remote.asked.length], [[], lines.length]);
  });

  test('a target that cannot be honoured fails the command', async () => {
    const refusals = {
      'volume -H REMOTE rm dup': /put it directly after 'swarmctl'/,
      'volume rm dup --host=REMOTE': /put it directly after 'swarmctl'/,
      'volume rm -fHREMOTE dup': /put it directly after 'swarmctl'/,
      'volume rm --cluster dup': /put it directly after 'swarmctl'/,
      'service create --no-resolve-image --host REMOTE img': /put -H directly after 'swarmctl'/,
      '-- -H REMOTE volume rm dup': /unknown command '-H'/,
      '--host= volume rm dup': /Give an address/,
      '-H= volume rm dup': /invalid host/,
      '-cfar volume rm dup': /context "far" does not exist/,
      '--context= volume rm dup': /Give a name/,
      '-cfar -H REMOTE volume rm dup': /--host conflicts with --context/,
      'volume rm --context far dup': /put it directly after 'swarmctl'/,
      '--hots REMOTE volume rm dup': /Did you mean --host/,
    };
    for (const [line, message] of Object.entries(refusals)) {
      const { code, stderr } = await cli(line);
      assert.match(stderr, message);
      assert.notEqual(code, 0, line);
    }
    for (const { name } of leafCommands(await createProgram(offlineContext))) {
      assert.equal((await cli(`${name} -H=REMOTE dup`)).code, 125, name);
    }
    assert.deepEqual([local.asked, remote.asked], [[], []]);
  });

  test('the log level selects what goes to stderr; unused options are named', async () => {
    const said = async (flags: string) => (await cli(`${flags} -H REMOTE volume rm dup`)).stderr;
    const debug = `DEBUG: DELETE /volumes/dup at ${remote.host}\nWARNING: careful\n`;
    assert.deepEqual([await said('-D'), await said('-l=debug')], [debug, debug]);
    assert.equal(await said('-D=false'), 'WARNING: careful\n');
    assert.equal(await said('-l error'), '');
    assert.match(await said('--tlsverify'), /ignoring --tlsverify: unix:.* uses no TLS/);
    assert.match(await said(`-H ${local.host}`), /-H is given more than once/);
  });
});

test("--tls and --tlsverify use Docker's default files, and always verify the daemon", async (t) => {
  const [dir, other] = [await tempDir(t), await tempDir(t)];
  const { ca, cert, key } = await tlsFiles(dir);
  await tlsFiles(other);
  const options = { ca, cert, key, requestCert: true, rejectUnauthorized: false };
  const server = createServer(options, ({ socket }, response) => {
    const Name = (socket as TLSSocket).getPeerX509Certificate() ? 'mutual' : 'anonymous';
    response.end(JSON.stringify({ Volumes: [{ Name }] }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onEnd(t, async () => void server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const said = async (flags: string, env = {}) => {
    const args = `-H${address} ${flags} volume ls -q`.split(/ +/);
    const { stdout, stderr } = await run(undefined, args, {
      env: { SWARM_HOST: NO_DAEMON, ...env },
    });
    return (stdout + stderr).trim();
  };
  assert.equal(await said(`--tlsverify --config ${dir}`), 'mutual');
  assert.equal(await said('--tls', { DOCKER_CERT_PATH: dir }), 'mutual');
  assert.equal(await said('', { DOCKER_TLS: '1', DOCKER_CONFIG: dir }), 'mutual');
  assert.equal(await said(`--tlsverify --tlscacert="${dir}/ca.pem"`), 'anonymous');
  for (const flags of [`--tlsverify --config ${other}`, '--tls']) {
    assert.match(await said(flags), /self-signed certificate|unable to verify/);
  }
  assert.match(await said('--tlsverify=false'), /always verifies/);
  assert.match(await said(`--tls -H http://${address}`), /--tls conflicts with http:/);
  await rm(join(dir, 'key.pem'));
  assert.match(await said(`--tlsverify --config ${dir}`), /key\.pem: there is no such file/);
});

test('swarmd has the same syntax, and still takes a boolean as the next word', () => {
  const line =
    '-H=unix:///a -Hunix:///b --image-gc false --cluster-api=0 --ip-forward-no-drop validate';
  const command = createDaemonCommand().exitOverride().parse(line.split(' '), { from: 'user' });
  const { host, imageGc, clusterApi, ipForwardNoDrop } = command.opts();
  assert.deepEqual(
    [host, imageGc, clusterApi, ipForwardNoDrop, command.args],
    [['unix:///a', 'unix:///b'], 'false', 'false', 'true', ['validate']],
  );
});
