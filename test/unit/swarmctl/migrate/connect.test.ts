import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { createServer } from 'node:http';
import { test } from 'node:test';
import {
  addressesOf,
  connectManager,
} from '../../../../swarmctl/cluster/migrate/source/connect.ts';
import { freePort, LOOPBACK } from '../../../support/loopback.ts';
import { ProjectDirectory } from '../../../support/project-directory.ts';
import { node } from './swarms.ts';

const INFO = JSON.stringify({ Name: 'old', Swarm: { ControlAvailable: true } });
const SSH = `#!/bin/sh
case "$*" in
  *'sudo -n docker system dial-stdio') read -r _; printf 'HTTP/1.0 200 OK\\r\\n\\r\\n%s' '${INFO}' ;;
  *) echo 'dial unix /var/run/docker.sock: connect: permission denied' >&2; exit 1 ;;
esac
`;

const nameAt = async (from: string) => (await connectManager({ from, sourceNode: [] })).info.Name;

test('a user outside the group docker goes through sudo', async (t) => {
  const directory = new ProjectDirectory();
  const path = process.env['PATH'];
  t.after(() => {
    process.env['PATH'] = path;
    directory.remove();
  });
  directory.write('ssh', SSH);
  chmodSync(`${directory.path}/ssh`, 0o755);
  process.env['PATH'] = directory.path;
  assert.equal(await nameAt('admin@old.invalid'), 'old');
});

test('a tcp:// source is read, and its errors are about Docker', async (t) => {
  const port = await freePort();
  const from = `tcp://${LOOPBACK}:${port}`;
  await assert.rejects(nameAt(from), {
    message: `cannot reach Docker at the source: ${from}: connection refused`,
  });
  const server = createServer((_request, response) => response.end(INFO)).listen(port, LOOPBACK);
  t.after(() => server.close());
  await once(server, 'listening');
  assert.equal(await nameAt(from), 'old');
});

test("a node's host name reaches ssh only if it is a plain name", () => {
  const hosts = (name: string) => addressesOf(node(name), 'ssh://me@old').map(({ host }) => host);
  assert.ok(hosts('db').includes('ssh://me@db'));
  assert.doesNotMatch(`${hosts('-canary')} ${hosts('canary@db')}`, /canary/);
});
