import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { TaskReason } from '../../../../../proto/gen/swarm/types.ts';
import { failureReason } from '../../../../../worker/engine/failure-reason.ts';
import { handles } from '../../../../../worker/runtime/system/executable-formats.ts';
import { BUSYBOX } from '../../../../support/tools.ts';
import { Lab, skipReason } from '../harness.ts';
import { busyboxTar, once } from '../rootfs.ts';

/** Busybox with an ELF machine number that no CPU and no emulator has. */
function foreignProgram(): Buffer {
  const program = readFileSync(BUSYBOX);
  program.writeUInt16LE(0xfefe, 18);
  return program;
}

test('a binfmt handler applies if it is enabled and its magic matches', () => {
  const entry = (state: string, magic: string) =>
    `${state}\ninterpreter /usr/bin/emulator\nflags: F\noffset 18\nmagic ${magic}\nmask ff0f\n`;
  assert.equal(handles(entry('enabled', 'fe0e'), foreignProgram()), true);
  assert.equal(handles(entry('disabled', 'fe0e'), foreignProgram()), false);
  assert.equal(handles(entry('enabled', 'b700'), foreignProgram()), false);
  assert.equal(
    handles('enabled\ninterpreter /usr/bin/wine\nextension .exe\n', foreignProgram()),
    false,
  );
});

test('only a command for another platform is refused', { skip: skipReason }, async (t) => {
  const lab = await Lab.open();
  t.after(() => lab.close());
  const { engine } = lab;
  const foreign = await busyboxTar({}, {}, foreignProgram());
  await engine.images.import(once(foreign), { repo: 'foreign', platform: 'linux/s390x' });
  await engine.images.import(once(foreign), { repo: 'disguised' });
  await engine.images.import(once(await busyboxTar()), {
    repo: 'mislabelled',
    platform: 'linux/s390x',
  });
  const run = async (Image: string, Binds: string[] = []) => {
    const { id } = await engine.create({ Image, Cmd: ['true'], HostConfig: { Binds } });
    await engine.startContainer(id);
    return (await engine.wait(id, 'not-running')).exitCode;
  };
  assert.equal(await run('mislabelled'), 0);
  assert.equal(await run('foreign', [`${BUSYBOX}:/bin/busybox:ro`]), 0);
  await assert.rejects(run('foreign'), /the image is for linux\/s390x, which this linux\/\w+ node/);
  await assert.rejects(run('disguised'), /command is built for another architecture/);
  const task = { taskId: 't', endpoints: [], files: [] };
  const body = { Image: 'foreign', Cmd: ['true'], HostConfig: { Binds: ['data:/data'] } };
  await assert.rejects(
    engine.create(body, { task }),
    (error) => failureReason(error) === TaskReason.UNSUPPORTED_PLATFORM,
  );
  assert.throws(() => engine.volumes.inspect('data'), /no such volume/i);
});
