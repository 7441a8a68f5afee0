import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { validate } from '../../../../worker/engine/container/checks/validate.ts';
import { blockLimits } from '../../../../worker/engine/container/spec/block-limits.ts';
import { parseLink } from '../../../../worker/engine/record/links.ts';
import type { ContainerCreateBody, HostConfig } from '../../../../worker/engine/types.ts';
import { unmount } from '../../../../worker/runtime/system/libc.ts';
import { isMounted } from '../../../../worker/runtime/system/mount-table.ts';
import { kernelLacks } from '../../../support/skips.ts';
import { FakeAttacher } from './fake-attacher.ts';
import { eventually, Lab, skipReason } from './harness.ts';

describe('options that concern other containers', () => {
  it('leave to the other one what belongs to its network', () => {
    const check = (host: HostConfig, config = {}) =>
      validate({ Image: 'x', ...config }, { NetworkMode: 'container:x', ...host }, { cpus: 1 });
    check({ PortBindings: {}, Dns: [], ExtraHosts: null });
    assert.throws(() => check({ PortBindings: { '80/tcp': null } }), /conflicting .* --publish/);
    assert.throws(() => check({ Dns: ['10.0.0.1'] }), /conflicting options: --dns/);
    assert.throws(() => check({}, { Hostname: 'box' }), /conflicting options: --hostname/);
    assert.throws(() => check({ Links: ['a:b'] }), /conflicting options: links/);
    const Sysctls = { 'net.core.somaxconn': '1' };
    assert.throws(() => check({ Sysctls }), /conflicting options: --sysctl net/);
  });

  it('refuse an annotation without a key, which runc would refuse at the start', () => {
    const host = { Annotations: { '': 'x' } };
    assert.throws(() => validate({ Image: 'x' }, host, { cpus: 1 }), /invalid Annotations/);
  });

  it('name links in three ways', () => {
    const links = ['web:www', 'web', '/web:/own/www'].map(parseLink);
    assert.deepEqual(
      links.map(({ alias, container }) => `${container} ${alias}`),
      ['web www', 'web web', 'web www'],
    );
    for (const bad of ['', ':a', 'a:', 'a:b:c', 'a:b c']) assert.throws(() => parseLink(bad), bad);
  });
});

describe('limits of block devices', () => {
  it('are for block devices', async () => {
    const BlkioDeviceReadBps = [{ Path: '/dev/null', Rate: 1 }];
    await assert.rejects(blockLimits({ BlkioDeviceReadBps }), /"\/dev\/null": not a block device/);
    assert.deepEqual(await blockLimits({ BlkioDeviceReadBps: [{ Path: '/none', Rate: 0 }] }), {});
  });
});

describe('containers side by side', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  const create = async (name: string, HostConfig: HostConfig, body = {}) => {
    const Cmd = ['sleep', '60'];
    const whole: ContainerCreateBody = {
      Image: 'busybox',
      Cmd,
      StopTimeout: 0,
      HostConfig,
      ...body,
    };
    return (await lab.engine.create(whole, { name })).id;
  };
  const run = async (...given: Parameters<typeof create>) => {
    const id = await create(...given);
    await lab.engine.startContainer(id);
    return id;
  };
  const fileOf = (id: string, path: string) =>
    readFileSync(`/proc/${lab.engine.get(id).state.pid}/${path}`, 'utf8');

  it('share namespaces', async () => {
    const { engine, netdriver } = lab;
    const netns = join(lab.dir, 'netns');
    execFileSync('touch', [netns]);
    execFileSync('unshare', [`--net=${netns}`, 'true']);
    netdriver.netnsPath = netns;
    const lender = await run('lender', { IpcMode: 'shareable' }, { Hostname: 'box' });
    netdriver.netnsPath = '';
    unmount(netns);
    const namespaces = (id: string) =>
      ['net', 'ipc', 'pid'].map((name) =>
        readlinkSync(`/proc/${engine.get(id).state.pid}/ns/${name}`),
      );
    assert.notEqual(namespaces(lender)[0], readlinkSync('/proc/self/ns/net'));
    const all = {
      NetworkMode: 'container:lender',
      IpcMode: 'container:lender',
      PidMode: `container:${lender.slice(0, 12)}`,
    };
    const joiner = await run('joiner', all, { Cmd: ['sh', '-c', 'echo x > /dev/shm/x; sleep 60'] });
    assert.deepEqual(namespaces(joiner), namespaces(lender));
    const shared = `/proc/${engine.get(lender).state.pid}/root/dev/shm/x`;
    await eventually(() => existsSync(shared) && readFileSync(shared, 'utf8') === 'x\n');
    assert.equal(fileOf(joiner, 'root/etc/hostname'), 'box\n');
    assert.match(fileOf(joiner, 'root/etc/hosts'), /10\.9\.8\.7\tbox/);
    const { HostConfig, NetworkSettings } = (await engine.inspect(joiner)) as {
      HostConfig: HostConfig;
      NetworkSettings: { Networks: object };
    };
    assert.equal(HostConfig.NetworkMode, `container:${lender}`);
    assert.deepEqual(NetworkSettings.Networks, {});
    await assert.rejects(engine.connectNetwork('extra', joiner, {}), /sharing network namespace/);

    // What is lent outlives the daemon.
    await lab.restartEngine();
    const late = await run('late', { IpcMode: 'container:lender' });
    assert.equal(fileOf(late, 'root/dev/shm/x'), 'x\n');
    await lab.engine.remove(lender, { force: true, volumes: false });
    assert.equal(isMounted(join(lab.dir, 'run/shm', lender)), false);
    assert.equal(lab.engine.get(late).state.status, 'running');
  });

  it('join only what runs, and what is lent', async () => {
    const { engine } = lab;
    await assert.rejects(create('lonely', { NetworkMode: 'container:nobody' }), {
      code: 'SWM_INVALID_ARGUMENT',
      message: 'No such container: nobody',
    });
    await assert.rejects(
      create('lonely', { Links: ['nobody'] }),
      /could not get container for nobody/,
    );
    const idle = await create('idle', {});
    const joiner = await create('joins-idle', { NetworkMode: 'container:idle' });
    const message = `cannot join network of a non running container: ${idle}`;
    await assert.rejects(engine.startContainer(joiner), { code: 'SWM_CONFLICT', message });
    await engine.startContainer(idle);
    await engine.startContainer(joiner);
    const unwilling = await create('joins-private', { IpcMode: 'container:idle' });
    await assert.rejects(engine.startContainer(unwilling), /cannot join IPC namespace/);
  });

  it('are linked on the default bridge', async () => {
    const { engine } = lab;
    const Env = ['COLOUR=red'];
    const db = await create('db', {}, { ExposedPorts: { '53/udp': {}, '8/tcp': {} }, Env });
    const app = await create('app', { Links: ['db:my-db'] });
    await assert.rejects(engine.startContainer(app), /cannot link to a non running container/);
    await engine.startContainer(db);
    await engine.startContainer(app);
    const line = `10.9.8.7\tmy-db db ${db.slice(0, 12)}\n`;
    assert.ok(fileOf(app, 'root/etc/hosts').endsWith(line));
    // Empty until the container's own program has taken the place of runc.
    await eventually(() => fileOf(app, 'environ') !== '');
    const variables = fileOf(app, 'environ').split('\0');
    for (const expected of [
      'MY_DB_PORT=tcp://10.9.8.7:8',
      'MY_DB_PORT_53_UDP=udp://10.9.8.7:53',
      'MY_DB_PORT_53_UDP_ADDR=10.9.8.7',
      'MY_DB_PORT_53_UDP_PORT=53',
      'MY_DB_PORT_53_UDP_PROTO=udp',
      'MY_DB_NAME=/app/my-db',
      'MY_DB_ENV_COLOUR=red',
    ]) {
      assert.ok(variables.includes(expected), `${expected} is not in ${variables}`);
    }
    await engine.rename(db, 'store');
    const links = async () => ((await engine.inspect(app))['HostConfig'] as HostConfig).Links;
    assert.deepEqual(await links(), ['/store:/app/my-db']);
    // The file follows where the other one is.
    await engine.stopContainer(db);
    lab.netdriver.bridgeAddress = '10.9.8.9/24';
    await engine.startContainer(db);
    assert.match(fileOf(app, 'root/etc/hosts'), /^10\.9\.8\.9\tmy-db store /m);
    await engine.unlink(app, 'my-db');
    assert.doesNotMatch(fileOf(app, 'root/etc/hosts'), /my-db/);
    assert.equal(await links(), null);
    await assert.rejects(engine.unlink(app, 'my-db'), { code: 'SWM_NOT_FOUND' });
  });

  it('have links and MAC addresses on networks that can have them', async () => {
    const { engine, netdriver } = lab;
    engine.setSwarmAttacher(new FakeAttacher());
    const linked = await run('linked', { NetworkMode: 'overlay', Links: ['store:db'] });
    assert.deepEqual(netdriver.sandbox(linked)?.endpoints[0]?.links, { db: 'store' });
    const MacAddress = '02:42:ac:11:00:02';
    const own = (name: string, network: string) =>
      run(
        name,
        { NetworkMode: network },
        { NetworkingConfig: { EndpointsConfig: { [network]: { MacAddress } } } },
      );
    const local = await own('mac-local', 'extra');
    assert.equal(netdriver.sandbox(local)?.endpoints[0]?.macAddress, MacAddress);
    await assert.rejects(own('mac-overlay', 'overlay'), /cannot use MAC address/);
    engine.setSwarmAttacher(undefined);
  });

  it('are slowed down at a device', async (t) => {
    const { cgroupVersion, blockIo } = lab.engine.runtime.features;
    const disks = readdirSync('/dev').map((name) => join('/dev', name));
    const Path = disks.find((path) => statSync(path, { throwIfNoEntry: false })?.isBlockDevice());
    if (!Path || !blockIo.throttle) return t.skip(kernelLacks('a block device or I/O throttling'));
    const id = await run('slow', { BlkioDeviceReadBps: [{ Path, Rate: 1_048_576 }] });
    const group = join(basename(lab.dir), id);
    const file =
      cgroupVersion === 1
        ? join('/sys/fs/cgroup/blkio', group, 'blkio.throttle.read_bps_device')
        : join('/sys/fs/cgroup', group, 'io.max');
    assert.match(readFileSync(file, 'utf8'), /^\d+:\d+ (rbps=)?1048576\b/);
  });
});
