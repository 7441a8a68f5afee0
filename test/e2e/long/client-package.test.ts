// @covers packaging/client swarmctl/cli

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { buildClientPackage } from '../../../packaging/client/package.ts';
import { extract, fetchPackage } from '../../../packaging/downloads.ts';
import { NODE } from '../../../packaging/tree.ts';
import { FakeEngine } from '../../unit/swarmctl/fake-engine.ts';

const home = fs.mkdtempSync(join(tmpdir(), 'client-package-'));
const installed = join(home, 'lib/node_modules/swarm-ts-client');
const run = (node: string, program: string, ...args: string[]) =>
  promisify(execFile)(program, args, {
    cwd: home,
    env: { HOME: home, PATH: `${home}/bin:${dirname(node)}:${process.env['PATH']}` },
  });
let tarball: string;

before(async () => {
  tarball = await buildClientPackage(process.cwd(), home);
  fs.writeFileSync(join(home, 'compose.yaml'), 'services: {web: {image: $IMAGE}}');
  fs.writeFileSync(join(home, 'app.env'), 'IMAGE=shop\nNODE_OPTIONS=--require=./missing.js\n');
  const node = extract(fetchPackage(NODE[process.arch === 'x64' ? 'amd64' : 'arm64']), 'bin/node');
  fs.writeFileSync(join(home, 'node'), node, { mode: 0o755 });
});
after(() => fs.rmSync(home, { recursive: true }));

for (const [name, node] of Object.entries({
  machine: process.execPath,
  server: join(home, 'node'),
})) {
  test(`installs offline and runs without a warning on the ${name}'s Node.js`, async (t) => {
    const quietly = async (program: string, line: string) => {
      const { stdout, stderr } = await run(node, program, ...line.split(' '));
      assert.equal(stderr, '', line);
      return stdout;
    };
    await quietly('npm', `install -g --offline --no-update-notifier --prefix ${home} ${tarball}`);
    // The help loads every command.
    assert.match(await quietly('swarmctl', '--help'), /A normal day/);
    assert.match(await quietly('swarmctl', 'stack config --env-file app.env'), /image: shop/);
    const engine = await FakeEngine.start();
    t.after(() => engine.stop());
    engine.serve({ 'GET /containers/web/json': { json: {} }, 'PUT /containers/web/archive': {} });
    // The server package packs files with native code.
    await quietly('swarmctl', `-H ${engine.host} cp app.env web:/app.env`);
  });
}

test('the package has licences, and no dependency, script or native code', () => {
  const read = (name: string) => fs.readFileSync(join(installed, name), 'utf8');
  assert.doesNotMatch(read('package.json'), /dependencies|scripts/i);
  assert.match(read('THIRD-PARTY-LICENSES'), /^commander .*^yaml /ms);
  assert.match(read('LICENSE'), /Apache License/);
  for (const chunk of fs.readdirSync(join(installed, 'lib/swarmctl'))) {
    assert.ok(!/require\("[^":]+\.node"\)/.test(read(`lib/swarmctl/${chunk}`)), chunk);
  }
});
