// @covers worker/engine/image/gc worker/engine/build worker/engine/disk swarmctl/stack/builds

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const MIB = 2 ** 20;
const STATE = '/var/lib/swarm';
const DEPLOYS = 18;
const project = new ProjectDirectory();
let lab: Lab;

const swarmctl = (line: string, host = lab.manager) => lab.swarmctl(host, ...line.split(' '));
const sh = (script: string) => lab.exec(lab.manager, 'sh', '-c', script);
const builtImages = async (host: string) =>
  new Set(
    lines(await swarmctl('images -a --format {{.Repository}}/{{.ID}}', host)).filter((line) =>
      line.startsWith('shop-web/'),
    ),
  );
const serves = (version: number) =>
  converges(async () => assert.equal(await lab.http(lab.manager, 8000), `${version}`));

function deploy(version: number, lastStep = ''): Promise<string> {
  const steps = [
    `FROM ${image('busybox')} AS tools`,
    'RUN cat /proc/sys/kernel/random/uuid >/stamp',
    `FROM ${image('busybox')}`,
    'COPY --from=tools /stamp /',
    'COPY data index.html /site/',
    lastStep,
  ];
  project.write('app/Dockerfile', steps.join('\n'));
  project.write('app/data', randomBytes(1.5 * MIB).toString('hex'));
  project.write('app/index.html', `${version}`);
  return swarmctl(`stack deploy -c ${project.file} shop`);
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1, disk: '300m' });
  const web = {
    build: './app',
    command: 'httpd -f -h /site',
    stop_signal: 'SIGKILL',
    ports: ['8000:80'],
    deploy: {
      placement: { constraints: ['node.role==worker'] },
      update_config: { monitor: '100ms' },
    },
  };
  project.compose({ services: { web } });
});
after(async () => {
  await lab?.down();
  project.remove();
});

test('images and the build cache level off, and unchanged steps stay cached', {
  skip,
}, async () => {
  const stamp = () => swarmctl('run --rm shop-web cat /stamp');
  await deploy(1);
  const first = await stamp();
  await swarmctl('tag shop-web tagged');
  await swarmctl(`build -t by-hand ${project.path}/app`);
  for (let version = 2; version <= DEPLOYS; version++) {
    await deploy(version);
  }
  assert.equal(await stamp(), first);
  await converges(async () => {
    // Ten revisions, three spare images, the tagged one, and one that the last deploy released.
    for (const host of lab.hosts) assert.ok((await builtImages(host)).size <= 15, host);
    assert.ok(Number.parseInt(await sh(`du -sm ${STATE}/build/storage`), 10) < 35);
  });
});

test('a step that fills the disk is repeated after an eviction', { skip }, async () => {
  const free = Number(await sh(`df -m --output=avail ${STATE} | tail -1`));
  await deploy(DEPLOYS + 1, `RUN dd if=/dev/zero of=/big bs=1M count=${free + 5} && rm /big`);
  await serves(DEPLOYS + 1);
});

test("the oldest revision and the user's images have stayed", { skip }, async () => {
  const oldest = DEPLOYS + 1 - 9;
  await swarmctl(`stack rollback shop ${oldest}`);
  await serves(oldest);
  await swarmctl('image inspect tagged by-hand');
});

test('the images of a removed stack go from every node', { skip }, async () => {
  await swarmctl('stack rm shop');
  await converges(async () => {
    for (const host of lab.hosts) assert.ok((await builtImages(host)).size <= 4, host);
  });
});
