// @covers swarmctl/compose swarmctl/stack/convert worker/agent/container

import assert from 'node:assert/strict';
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** What the replacements for Compose's single-host features do in real containers. */
const skip = noLab;
let lab: Lab;
let directory: string;

const PROJECT = `
x-base: &base
  image: ${image('alpine')}
  init: true
  command: sleep 600
services:
  app:
    <<: *base
    user: nobody
    read_only: true
    links: ["db:sql"]
    environment: { FORMAT: "{{ .Title }}" }
    tmpfs: ["/scratch:size=1m"]
    volumes: ["./scripts:/media", "./site.conf:/etc/site.conf"]
  db:
    <<: *base
    container_name: pg
    volumes: ["./data:/data", "\${PROJECT}/made:/made"]
    networks: { default: { ipv4_address: 10.99.0.200 } }
  sealed:
    <<: *base
    network_mode: none
networks:
  default: { driver: bridge, ipam: { config: [{ subnet: 10.99.0.0/24 }] } }
`;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const deploy = () => swarmctl('stack', 'deploy', '-f', `${directory}/compose.yaml`, 'keys');

async function run(service: string, script: string): Promise<string> {
  const [id = ''] = lines(await swarmctl('ps', '-q', '--filter', `name=keys_${service}.`));
  return swarmctl('exec', id, 'sh', '-c', script);
}

before(async () => {
  if (skip) return;
  directory = await mkdtemp('/var/tmp/compose-keys-');
  await mkdir(`${directory}/scripts/lib`, { recursive: true });
  const files = {
    'compose.yaml': PROJECT,
    '.env': `PROJECT=${directory}`,
    'site.conf': 'one',
    'scripts/hello': '#!/bin/sh\necho hello\n',
    'scripts/lib/empty': '',
  };
  for (const [name, text] of Object.entries(files)) await writeFile(`${directory}/${name}`, text);
  await chmod(`${directory}/scripts/hello`, 0o755);
  lab = await Lab.up({ workers: 0 });
  await deploy();
});
after(async () => {
  await lab?.down();
  if (directory) await rm(directory, { recursive: true });
});

test("copied files keep their modes, and hide the image's", { skip }, async () => {
  const script = '/media/hello; ls /media; wc -c </media/lib/empty; cat /etc/site.conf';
  assert.deepEqual(lines(await run('app', script)), ['hello', 'hello', 'lib', '0', 'one']);
});

test('aliases resolve to the requested address, and the environment is literal', {
  skip,
}, async () => {
  const script =
    'for name in db pg sql; do nslookup $name | grep -c 10.99.0.200; done; echo "$FORMAT"';
  assert.deepEqual(lines(await run('app', script)), ['1', '1', '1', '{{ .Title }}']);
});

test('network_mode none has no default route', { skip }, async () => {
  assert.doesNotMatch(await run('sealed', 'ip route'), /default/);
});

test('a changed file rolls its service, and a data directory outlives its task', {
  skip,
}, async () => {
  await run('db', 'echo kept >/data/file');
  await writeFile(`${directory}/site.conf`, 'two');
  await writeFile(`${directory}/compose.yaml`, PROJECT.replace('name: pg', 'name: postgres'));
  await deploy();
  assert.equal(await run('app', 'cat /etc/site.conf'), 'two');
  assert.equal(await run('db', 'cat /data/file'), 'kept');
});

test('adoption keeps the tasks, whatever the spelling of the file', { skip }, async () => {
  const file = `${directory}/old.yaml`;
  const yaml = `
services:
  web:
    image: ${image('alpine')}
    init: true
    command: sleep 600
    restart: always
    extra_hosts: ["zulu:192.0.2.1", "alpha:192.0.2.2"]
    ports: ["8081:81", "8080:80"]
    secrets: [token]
    volumes: ["./scripts/:/media/:ro", "/etc/passwd:/etc/node-passwd:ro", "data:/data"]
volumes: { data: {} }
secrets: { token: { file: ./site.conf } }
`;
  await writeFile(file, yaml);
  const made = await lab.docker(lab.manager, ['stack', 'deploy', '--detach', '-c', file, 'old']);
  assert.equal(made.code, 0, made.stderr);
  const tasks = () => swarmctl('service', 'ps', '--format', '{{.ID}} {{.DesiredState}}', 'old_web');
  const running = await converges(async () => {
    assert.match(
      await swarmctl('service', 'ps', '--format', '{{.CurrentState}}', 'old_web'),
      /^Running/,
    );
    return tasks();
  });
  await swarmctl('stack', 'deploy', '-f', file, 'old');
  assert.equal(await tasks(), running);
});
