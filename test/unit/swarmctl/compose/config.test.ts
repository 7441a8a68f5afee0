import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { COMPOSE_LIMITS } from '../../../../common/limits/compose.ts';
import { run } from '../run.ts';

describe('swarmctl stack config', () => {
  const directory = mkdtempSync(join(tmpdir(), 'compose-'));
  after(() => rmSync(directory, { recursive: true }));
  const write = (name: string, text: string) => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const config = (args: string[], stdin?: string) =>
    run(undefined, ['stack', 'config', ...args], { stdin });
  const base = write(
    'compose.yaml',
    'services: {web: {image: a}, tool: {image: t, profiles: [p]}}',
  );

  it('merges -f, -c and standard input in order, without a daemon', async () => {
    const second = write('second.yaml', 'services: {web: {image: b, user: b}}');
    const args = ['-f', base, '-c', second, '-f', '-', '-p', 'shop', '--format', 'json'];
    const { name, services } = JSON.parse(
      (await config(args, 'services: {web: {user: c}}')).stdout,
    );
    assert.deepEqual([name, services.web.image, services.web.user], ['shop', 'b', 'c']);
  });

  it('prints lists', async () => {
    const list = async (...args: string[]) =>
      (await config(['--project-directory', directory, ...args])).stdout;
    assert.equal(await list('--services'), 'web\n');
    assert.equal(await list('--services', '--profile', 'p'), 'tool\nweb\n');
    assert.equal(await list('--images', 'tool'), 't\n');
    assert.equal(await list('--profiles'), 'p\n');
  });

  it('warns of misplaced and misspelt extension keys', async () => {
    const cases = {
      'services: {web: {image: a, deploy: {x-routes: [a.test:80]}}}': /directly under a service/,
      'services: {web: {image: a}}\nx-routes: [a.test:80]': /directly under a service/,
      'services: {web: {image: a, x-route: [a.test:80]}}': /did you mean x-routes/,
      'services: {web: {image: a, x-swarm: {routes: []}}}': /did you mean x-routes/,
      'services: {web: {image: a, container_name: ab, x-routes: [a.test:80], x-other: 1}}': /^$/,
    };
    for (const [text, expected] of Object.entries(cases)) {
      const { code, stderr } = await config(['-q', '-f', '-'], text);
      assert.match(stderr, expected);
      assert.equal(code, 0);
    }
  });

  it('prints only warnings with --quiet', async () => {
    const { code, stdout, stderr } = await config(
      ['-q', '-f', '-'],
      'services: {web: {image: a$TAG}}',
    );
    assert.deepEqual([code, stdout], [0, '']);
    assert.match(stderr, /^WARNING: \(stdin\):1:18: variable TAG is not set/);
  });

  it('refuses a file or an input over the limit', async () => {
    const text = '#'.repeat(COMPOSE_LIMITS.file.max + 1);
    for (const file of [write('large.yaml', text), '-']) {
      const { code, stderr } = await config(['-f', file], text);
      assert.equal(code, 1);
      assert.match(stderr, /over the limit of 2097152 bytes/);
    }
  });
});
