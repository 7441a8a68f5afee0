import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ContextEntry } from '../../../../common/docker/build/context-manifest.ts';
import { withArgumentKeys } from '../../../../common/docker/dockerfile/argument-keys.ts';
import { withPortableSecretMounts } from '../../../../common/docker/dockerfile/secret-mounts.ts';
import { fileEntry } from '../../../../common/formats/tar/writer.ts';
import { nextCheckpoint } from '../../../../worker/engine/build/checkpoints.ts';

type Files = Record<string, Partial<ContextEntry>>;
const FILES: Files = {
  'big/a': { size: 2 ** 24 },
  'lock.json': {},
  'src/a': {},
  link: { type: 'symlink' },
};

function checkpoint(lines: string[], changes: Files = {}, base = 'id') {
  const manifest = new Map(
    Object.keys({ ...FILES, ...changes }).map((path) => [
      path,
      { ...fileEntry(path, 1), digest: '', ...FILES[path], ...changes[path] },
    ]),
  );
  const bases = new Map(lines.map((_, index) => [index + 1, base]));
  const steps = nextCheckpoint(lines.join('\n'), { bases, manifest, target: '' });
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

const stage = (...steps: string[]) => ['FROM a AS app', ...steps, 'COPY ./big/ /big', 'COPY src /'];

test('a stage is split after its large COPY, and keeps its arguments and line numbers', () => {
  const found = checkpoint([
    'ARG G',
    ...stage('ARG A=1', 'RUN x'),
    'FROM b',
    'COPY --from=app / /',
  ]);
  assert.equal(found?.text, 'ARG G\nFROM a AS app\nARG A=1\nRUN x\nCOPY ./big/ /big\n');
  assert.equal(
    found.resume('ID'),
    'ARG G\nFROM ID AS app\nARG A=1\n\n\nCOPY src /\nFROM b\nCOPY --from=app / /',
  );
});

test('the key of a checkpoint changes with all of its inputs, and no others', () => {
  const lines = stage('COPY lock*.json /');
  const changes: Files[] = [
    {},
    { 'big/a': { digest: 'x' } },
    { 'big/a': { mode: 0 } },
    { 'big/b': {} },
    { 'lock.json': { digest: 'x' } },
    { 'lock2.json': {} },
  ];
  const keys = [
    ...changes.map((files) => checkpoint(lines, files)),
    checkpoint(lines, {}, 'other'),
    checkpoint(stage('COPY lock*.json /x/')),
  ].map((one) => one?.key ?? assert.fail());
  assert.equal(new Set(keys).size, keys.length);
  assert.equal(checkpoint(lines, { 'src/a': { digest: 'x' }, bigger: {} })?.key, keys[0]);
});

test('no stage is split after a step with unknown inputs, or an effect that an image lacks', () => {
  const copies = ['$A', 'link', 'link/a', 'l*', '../a', '--from=b a'].map((one) => `COPY ${one} /`);
  const others = [
    'ADD a /',
    'CMD x',
    'ONBUILD RUN x',
    'VOLUME /v',
    'RUN --mount=target=/m x',
    'ARG A=$B',
    'ARG A\nENV A=1',
  ];
  for (const step of [...copies, ...others]) assert.equal(checkpoint(stage(step)), undefined, step);
  assert.equal(checkpoint([...stage(), 'FROM b']), undefined, 'an unused stage');
});

test('secret mounts are rewritten for buildah', () => {
  const plain = 'RUN --mount=type=secret,id=a \\\n  x';
  assert.equal(withPortableSecretMounts(plain), plain);
  assert.equal(
    withPortableSecretMounts('RUN --mount=target=/k/a,required,type=secret \\\nx\nCMD y'),
    'RUN --mount=type=secret,id=a,target=/k/a,required=true x\n\nCMD y',
  );
  assert.throws(
    () => withPortableSecretMounts('\nRUN --mount=type=secret,id=a,env=A ["x"]'),
    /line 2.*shell form/,
  );
});

test('a step gets a cache key for the arguments that it uses', () => {
  const text = 'ARG A=1 OTHER\nARG B=$A\nFROM a\nARG B\nENV P=$PATH\nLABEL b=$B';
  const keyed = withArgumentKeys(text, {});
  assert.match(keyed, /ARG B\nENV P=\$PATH\nARG cache_key_\w+=\nLABEL/);
  assert.equal(withArgumentKeys(text, { OTHER: '2' }), keyed);
  assert.notEqual(withArgumentKeys(text, { A: '2' }), keyed);
  assert.notEqual(withArgumentKeys(text.replace('A=1', 'A=2'), {}), keyed.replace('A=1', 'A=2'));
});
