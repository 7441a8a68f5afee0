import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { OciRuntimes } from '../../../../../worker/engine/index.ts';
import { Lab, skipReason } from '../harness.ts';

test('a runtime is a program or a shim, under a name of its own', () => {
  const runtimes = new OciRuntimes({ added: ['crun=crun', 'kata=io.containerd.kata.v2'] });
  assert.deepEqual(runtimes.get('crun'), { shim: 'io.containerd.runc.v2', binary: 'crun' });
  assert.deepEqual(runtimes.get('kata'), { shim: 'io.containerd.kata.v2', binary: '' });
  assert.equal(runtimes.get('io.containerd.runsc.v1').shim, 'io.containerd.runsc.v1');
  for (const name of ['runsc', '/bin/true', './io.containerd.x.v1']) {
    assert.throws(() => runtimes.get(name), /unknown or invalid runtime name/);
  }
  for (const added of [['runc=/x'], ['a=/x', 'a=/y']]) {
    assert.throws(() => new OciRuntimes({ added }), /already taken/);
  }
  for (const text of ['crun', '=/x', 'a=', 'a=bin/crun']) {
    assert.throws(() => new OciRuntimes({ added: [text] }), /Expected name=path/);
  }
  assert.throws(() => new OciRuntimes({ defaultName: 'crun' }), /invalid runtime name: crun/);
});

test('a container keeps the runtime that it was created with', { skip: skipReason }, async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-runtimes-'));
  const wrapper = async (name: string) => {
    const script = `#!/bin/sh\necho "$@" >> ${dir}/${name}.log\nexec runc "$@"\n`;
    await writeFile(join(dir, name), script, { mode: 0o755 });
    return `wrapped=${join(dir, name)}`;
  };
  const lab = await Lab.open({ ociRuntimes: new OciRuntimes({ added: [await wrapper('old')] }) });
  t.after(() => lab.close().then(() => rm(dir, { recursive: true })));
  const create = async (Runtime = '') =>
    (await lab.engine.create({ Image: 'busybox', Cmd: ['true'], HostConfig: { Runtime } })).id;
  const runsWith = async (name: string, id: string) => {
    await lab.engine.startContainer(id);
    assert.equal((await lab.engine.wait(id, 'not-running')).exitCode, 0);
    return (await readFile(join(dir, `${name}.log`), 'utf8').catch(() => '')).includes(id);
  };
  const [plain, chosen] = [await create(), await create('wrapped')];
  assert.equal(await runsWith('old', chosen), true);
  await assert.rejects(create('runsc'), /unknown or invalid runtime name: runsc/);
  const absent = await create('io.containerd.absent.v1');
  await assert.rejects(lab.engine.startContainer(absent), /containerd-shim-absent-v1/);

  const added = [await wrapper('new')];
  lab.init = { ociRuntimes: new OciRuntimes({ added, defaultName: 'wrapped' }) };
  await lab.restartEngine();
  const byDefault = await create();
  assert.equal(await runsWith('new', plain), false);
  assert.equal(await runsWith('new', chosen), true);
  assert.equal(await runsWith('new', byDefault), true);

  lab.init = {};
  await lab.restartEngine();
  await assert.rejects(lab.engine.startContainer(byDefault), /invalid runtime name: wrapped/);
});
