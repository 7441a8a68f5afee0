// @covers worker/engine/build
// @needs buildah

/** Ubuntu 22.04's buildah builds the same images as the machine's. */
import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { PINNED, programPath } from '../../support/tools.ts';
import { converges, image, Lab, noLab as skip } from '../lab.ts';

const [OLD, CURRENT] = ['manager', 'worker-1'];
const BASE = image('busybox');
const COMPARED = 'Env Cmd Entrypoint Healthcheck Labels User WorkingDir ExposedPorts Volumes'.split(
  ' ',
);
const project = new ProjectDirectory();
let lab: Lab;

const cli = (host: string, ...args: string[]) =>
  lab.exec(host, 'env', '-C', project.path, 'swarmctl', ...args);

/** Builds on both hosts, and compares the images' configurations and what `script` prints in them. */
async function build(steps: string[], flags: string, script = 'cat /out') {
  project.write('app/Dockerfile', steps.join('\n'));
  const [old, current] = await Promise.all(
    [OLD, CURRENT].map(async (host) => {
      const log = await cli(host, 'build', ...`${flags} app`.trim().split(' '), '-t', 'built');
      const config = JSON.parse(
        await cli(host, 'image', 'inspect', '-f', '{{json .Config}}', 'built'),
      );
      const set = COMPARED.filter((name) => Object.keys(config[name] ?? {}).length > 0);
      const run = ['run', '--rm', '--network=none', '--entrypoint=sh', 'built', '-c', script];
      return {
        log,
        config: Object.fromEntries(set.map((name) => [name, config[name]])),
        out: await cli(host, ...run),
      };
    }),
  );
  assert.ok(old && current);
  assert.deepEqual([old.config, old.out], [current.config, current.out]);
  return old;
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1 });
  symlinkSync(programPath('buildah', PINNED), lab.file(OLD, 'bin/buildah'));
  project.write('app/file', 'one\n');
});
after(async () => {
  await lab?.down();
  project.remove();
});

test('a deploy builds from source, and again only after a change', { skip }, async () => {
  assert.match(await lab.exec(OLD, 'buildah', '--version'), /version 1\.23\.1/);
  project.write(
    'app/Dockerfile',
    `FROM ${image('nginx')}\nCOPY file /f\nRUN cp /f /www/index.html`,
  );
  const deploy = { update_config: { monitor: '100ms' } };
  project.compose({ services: { app: { build: 'app', ports: ['8000:80'], deploy } } });
  await cli(OLD, 'stack', 'deploy', 'shop');
  await converges(async () => assert.equal(await lab.http(OLD, 8000), 'one'));
  assert.match(await cli(OLD, 'stack', 'deploy', 'shop'), /^Stack shop has no changes/);
  assert.doesNotMatch(await cli(OLD, 'info'), /buildah/);
});

test('stages: by name, number and variable, and none that is not needed', { skip }, async () => {
  const steps = [
    `ARG BASE=${BASE}`,
    'ARG FLAVOR=plain',
    'FROM --platform=$BUILDPLATFORM $BASE AS failing',
    'RUN exit 1',
    'FROM $BASE',
    'RUN echo unnamed >/a',
    'FROM $BASE AS with-plain',
    'ARG TARGETOS',
    'RUN echo $TARGETOS >/b',
    'FROM with-$FLAVOR AS final',
    'COPY --from=1 --chown=7:8 \\',
    '  /a /a',
    `COPY --from=${image('nginx')} /www/index.html /c`,
    'RUN (cat /a /b /c; stat -c %u:%g /a) >/out',
    'FROM failing',
  ];
  const { out } = await build(steps, '--target final');
  assert.equal(out, 'unnamed\nlinux\n<h1>Welcome</h1>\n7:8');
  await assert.rejects(cli(OLD, 'build', 'app'), /exit status 1/);
  await assert.rejects(cli(OLD, 'build', '--target', 'none', 'app'), /no stage "none"/);
});

test('the cache returns no earlier label, argument, owner or file', { skip }, async () => {
  const steps = (owner: string) => [
    `FROM ${BASE}`,
    'RUN echo first-step',
    `COPY --chown=${owner} file /file`,
    'ARG V=0',
    'ENV VERSION=$V',
    'RUN (echo $V; stat -c %u /file; cat /file) >/out',
  ];
  await build(steps('1'), '--label a=1 --build-arg V=1');
  const relabeled = await build(steps('1'), '--label b=$2"x --build-arg V=1');
  assert.deepEqual(relabeled.config['Labels'], { b: '$2"x' });
  assert.doesNotMatch(relabeled.log, /^first-step/m);
  assert.equal((await build(steps('1'), '--build-arg V=2')).out, '2\n1\none');
  assert.equal((await build(steps('2'), '--build-arg V=2')).out, '2\n2\none');
  project.write('app/file', 'two\n');
  assert.equal((await build(steps('2'), '--build-arg V=2')).out, '2\n2\ntwo');
});

test('a health check is inherited from a stage and from an image', { skip }, async () => {
  const parent = [
    `FROM ${BASE} AS parent`,
    'HEALTHCHECK --interval=7s CMD true',
    'WORKDIR /srv',
    'EXPOSE 80',
    'ENTRYPOINT ["echo"]',
  ];
  const expected = { Test: ['CMD-SHELL', 'true'], Interval: 7e9 };
  const ofStage = await build([...parent, 'FROM parent', 'RUN touch /out'], '-t checked');
  assert.deepEqual(ofStage.config['Healthcheck'], expected);
  const ofImage = await build(['FROM checked AS a', 'FROM a', 'USER 5'], '');
  assert.deepEqual(ofImage.config['Healthcheck'], expected);
  const disabled = await build(['FROM checked', 'HEALTHCHECK NONE'], '');
  assert.deepEqual(disabled.config['Healthcheck'], { Test: ['NONE'] });
});

test('secrets, additional contexts and a large COPY', { skip }, async () => {
  project.write('token', 'hidden\n');
  project.write('shared/note', 'shared\n');
  project.write('app/large', 'x'.repeat(9 * 2 ** 20));
  const steps = [
    'FROM parent',
    'COPY large /large',
    'RUN --mount=type=secret,id=token,required wc -c </run/secrets/token >/out',
    'COPY --from=shared . /shared',
    'RUN cat /shared/note >>/out',
  ];
  const contexts = `--build-context parent=docker-image://${BASE} --build-context shared=shared`;
  const flags = `${contexts} --secret id=token,src=token`;
  const script = 'cat /out; cat /run/secrets/token 2>/dev/null; wc -c </large';
  assert.equal((await build(steps, flags, script)).out, '7\nshared\n9437184');
  project.write('shared/note', 'changed\n');
  const again = await build(steps, flags);
  assert.equal(again.out, '7\nchanged');
  assert.match(again.log, /Using cache for lines 1 to 2/);
});

test('the instructions of a typical application, also from the cache', { skip }, async () => {
  const steps = [
    '# syntax=docker/dockerfile:1',
    `from ${BASE} as build`,
    'ARG A=1 B=2',
    'ENV PATH="/opt/bin:$PATH" \\',
    '  # a comment',
    '  WORDS="a b"',
    'WORKDIR /src',
    'COPY --chmod=750 ["file", "./"]',
    'RUN echo $A$B $WORDS >made && ln -s made link',
    'FROM scratch',
    'COPY --from=build / /',
    'RUN mkdir /data && chown 9 /data',
    'VOLUME /data',
    'USER 9',
    'LABEL title="an app"',
    'CMD ["true"]',
  ];
  const script = 'cat /src/link; stat -c "%a %u" /src/file /data';
  const { out } = await build(steps, '', script);
  assert.equal(out, '12 a b\n750 0\n755 9');
  assert.equal((await build(steps, '', script)).out, out);
  await build([`FROM ${BASE}`], '--label only=from', 'ls /');
});

test('steps have the network that was asked for', { skip }, async () => {
  const steps = [`FROM ${BASE}`, 'RUN ls /sys/class/net | grep -E "^(eth|lo)" >/out'];
  assert.equal((await build(steps, '--no-cache')).out, 'eth0\nlo');
  assert.equal((await build(steps, '--no-cache --network none')).out, 'lo');
});

test('what it cannot do is refused with the version that can', { skip }, async () => {
  project.write('app/Dockerfile', `FROM ${BASE}\nRUN --mount=type=tmpfs,target=/t true`);
  await assert.rejects(
    cli(OLD, 'build', 'app'),
    /line 2: .*tmpfs needs buildah 1\.24 or later, and this node has 1\.23\.1.*buildkitd/s,
  );
});
