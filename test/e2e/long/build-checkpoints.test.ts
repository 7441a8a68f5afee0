// @covers worker/engine/build

/** A build that is split after its large COPY must give the image of an unsplit one. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { image, Lab, noLab as skip } from '../lab.ts';

const SKIPPED = /Using cache for lines/;
const BASE = image('base');
const project = new ProjectDirectory();
let lab: Lab;

const cli = (...args: string[]) => lab.swarmctl('manager', ...args);
const build = (...flags: string[]) =>
  cli('build', '-t', 'app', '--label', 'flag=1', ...flags, `${project.path}/app`);
const inImage = (script: string) => cli('run', '--rm', '--network=none', 'app', 'sh', '-c', script);

async function buildBase(step: string): Promise<void> {
  const inherited = [
    'SHELL ["env", "VIA=shell", "sh", "-c"]',
    'HEALTHCHECK CMD true',
    'STOPSIGNAL 2',
    'VOLUME /data',
  ];
  project.write('base/Dockerfile', [`FROM ${image('nginx')}`, ...inherited, step].join('\n'));
  await cli('build', '-t', BASE, `${project.path}/base`);
}

async function result() {
  const [{ Config }] = JSON.parse(await cli('image', 'inspect', 'app'));
  const files = await inImage('stat -c "%n %a %u %s" *; cat early late version');
  return { config: { ...Config, Hostname: '', Image: '' }, files };
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 0, swarm: false });
  await buildBase('ENV BASE=1');
  const steps = [
    `FROM ${BASE}`,
    'ARG WORD=default',
    'LABEL word=$WORD',
    'WORKDIR /app',
    'RUN chmod 777 . && echo $WORD $VIA $BASE >early',
    'USER 7',
    'COPY --chown=8 large .',
    'COPY version .',
    'RUN echo $WORD $VIA $(id -u) >late',
  ];
  project.write('app/Dockerfile', steps.join('\n'));
  project.write('app/large', 'x'.repeat(2 ** 23));
  project.write('app/version', 'one');
});
after(async () => {
  await lab?.down();
  project.remove();
});

test('config and files equal those of a build without the cache', { skip }, async () => {
  await build();
  project.write('app/version', 'two');
  assert.match(await build(), SKIPPED);
  const split = await result();
  assert.match(split.files, /default shell 1\ndefault shell 7\ntwo$/);
  assert.ok(split.config.Healthcheck);
  assert.doesNotMatch(await build('--no-cache'), /Using cache/);
  assert.deepEqual(split, await result());
});

test('another argument or a pulled base invalidates a checkpoint', { skip }, async () => {
  await cli('push', BASE);
  await buildBase('ENV BASE=2');
  await build();
  await build('--build-arg', 'WORD=given');
  const { config, files } = await result();
  assert.match(files, /given shell 2\ngiven shell 7/);
  assert.equal(config.Labels.word, 'given');
  await build('--pull');
  assert.equal(await inImage('cat early'), 'default shell 1');
});

test('an ONBUILD trigger of the base sees every change', { skip }, async () => {
  await buildBase('ONBUILD COPY version /triggered');
  await build();
  project.write('app/version', 'three');
  assert.doesNotMatch(await build(), SKIPPED);
  assert.equal(await inImage('cat /triggered'), 'three');
});
