import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { HostConfig } from '../../../../worker/engine/types.ts';
import { mount, unmount } from '../../../../worker/runtime/system/libc.ts';
import { installedFilters } from '../../../compat/defaults/installed-filter.ts';
import { allowedCalls } from '../../../compat/defaults/system-calls.ts';
import { Lab, skipReason } from './harness.ts';

const AF_INET = 2n;
const AF_VSOCK = 40n;
const CLONE_NEWUSER = 0x10000000n;

describe('what the kernel enforces on a container', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  /** The filters of a running container, read from the kernel. */
  const filtersOf = async (HostConfig: HostConfig) => {
    const { engine } = lab;
    const Cmd = ['sleep', '600'];
    const { id } = await engine.create({ Image: 'busybox', Cmd, HostConfig }, {});
    await engine.startContainer(id);
    const filters = installedFilters(engine.get(id).state.pid);
    await engine.remove(id, { force: true, volumes: true });
    return filters;
  };

  it('is the default filter, for each architecture that the kernel takes calls of', async () => {
    const [filter, ...more] = await filtersOf({});
    assert.ok(filter && more.length === 0);
    const { features } = lab.engine.runtime;
    const calls = allowedCalls(filter, [AF_INET, AF_VSOCK, CLONE_NEWUSER], features);
    const families = new Set(calls.map(({ family }) => family));
    assert.ok(families.size >= 2);
    for (const family of families) {
      const of = (name: string) =>
        calls.find((one) => one.family === family && one.call === name)?.freedoms ?? [];
      assert.deepEqual(of('read'), ['any'], family);
      for (const refused of ['io_uring_setup', 'keyctl', 'bpf', 'mount', '1000']) {
        assert.deepEqual(of(refused), [], `${refused} of ${family}`);
      }
      assert.deepEqual(of('clone'), [`argument 0 = ${AF_INET}`, `argument 0 = ${AF_VSOCK}`]);
    }
    const socket = calls.find(({ call }) => call === 'socket');
    assert.deepEqual(socket?.freedoms, [`argument 0 = ${AF_INET}`]);
  });

  it('is none with seccomp=unconfined and for privileged containers', async () => {
    assert.deepEqual(await filtersOf({ SecurityOpt: ['seccomp=unconfined'] }), []);
    assert.deepEqual(await filtersOf({ Privileged: true }), []);
  });

  it('is the profile that was given, and names that runc does not know do no harm', async () => {
    const syscalls = [{ names: ['keyctl', 'call_of_the_future'], action: 'SCMP_ACT_ERRNO' }];
    const profile = JSON.stringify({ defaultAction: 'SCMP_ACT_ALLOW', syscalls });
    const [filter] = await filtersOf({ SecurityOpt: [`seccomp=${profile}`] });
    assert.ok(filter);
    const calls = allowedCalls(filter, [], lab.engine.runtime.features);
    const refused = calls.filter(({ freedoms }) => freedoms.length === 0);
    assert.equal(refused[0]?.call, 'keyctl');
  });

  it('keeps a container from writing to what is mounted below a read-only bind', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'swarm-read-only-'));
    const below = join(dir, 'below');
    await mkdir(below);
    mount('tmpfs', below, 'tmpfs', 0, 'size=64k');
    try {
      const { engine } = lab;
      const Cmd = ['touch', '/bound/below/canary'];
      const HostConfig = { Binds: [`${dir}:/bound:ro`] };
      const { id } = await engine.create({ Image: 'busybox', Cmd, HostConfig }, {});
      const exit = engine.wait(id, 'next-exit');
      await engine.startContainer(id);
      assert.deepEqual(await exit, { exitCode: 1 });
      assert.deepEqual(await readdir(below), []);
      await engine.remove(id, { force: true, volumes: true });
    } finally {
      unmount(below);
      await rm(dir, { recursive: true });
    }
  });

  it('is never less than was asked for', async () => {
    const create = (option: string) =>
      lab.engine.create({ Image: 'busybox', HostConfig: { SecurityOpt: [option] } }, {});
    await assert.rejects(create('apparmor=no-such-profile'), { code: 'SWM_FAILED_PRECONDITION' });
    await assert.rejects(create('seccomp={}'), /Decoding seccomp profile failed/);
    await assert.rejects(create('own-option=1'), /invalid --security-opt/);
  });
});
