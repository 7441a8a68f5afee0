/**
 * Records what `docker stack deploy` sends for testdata/compose.yaml, against a mock of the Engine API.
 * Run it with `node --import tsx`, with a Docker CLI in PATH.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';

const DIRECTORY = resolve('test/unit/swarmctl/convert/testdata');
const created: Record<string, { Name: string }[]> = {
  services: [],
  networks: [],
  secrets: [],
  configs: [],
};

function read(kind: string, name: string | undefined): object | undefined {
  if (kind === 'info') return { Swarm: { LocalNodeState: 'active', ControlAvailable: true } };
  if (name) return kind === 'networks' ? { Name: name, Scope: 'swarm' } : undefined;
  if (kind !== 'secrets' && kind !== 'configs') return [];
  return [...(created[kind] ?? []), { Name: 'shared' }].map((Spec) => ({ ID: Spec.Name, Spec }));
}

const server = createServer(async (request, response) => {
  const [, kind = '', name] = /^(?:\/v[\d.]+)?\/(\w+)(?:\/([^?]+))?/.exec(request.url ?? '') ?? [];
  if (name === 'create') created[kind]?.push((await json(request)) as { Name: string });
  const body = name === 'create' ? { ID: 'id' } : read(kind, name);
  response.writeHead(body ? 200 : 404, {
    'Content-Type': 'application/json',
    'Api-Version': '1.47',
  });
  response.end(JSON.stringify(body ?? { message: 'not found' }));
});

const temporary = await mkdtemp(join(tmpdir(), 'record-docker-'));
try {
  const socket = join(temporary, 'mock.sock');
  await once(server.listen(socket), 'listening');
  const deploy = [
    'stack',
    'deploy',
    '--detach',
    '--resolve-image=never',
    '-c',
    'compose.yaml',
    'shop',
  ];
  await promisify(execFile)(
    'docker',
    ['--config', temporary, '-H', `unix://${socket}`, ...deploy],
    { cwd: DIRECTORY },
  );
} finally {
  server.close();
  await rm(temporary, { recursive: true });
}
for (const list of Object.values(created)) list.sort((a, b) => a.Name.localeCompare(b.Name));
const text = JSON.stringify(created, null, 2).replaceAll(DIRECTORY, '/app');
await writeFile(join(DIRECTORY, 'expected.json'), `${text}\n`);
