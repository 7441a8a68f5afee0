import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import type { LinkOp, NextHop } from '../../../../netdriver/kernel/types.ts';
import {
  clearPathRoutes,
  PathRoutes,
  pathRoutesFile,
} from '../../../../netdriver/underlay/path-routes.ts';
import { FakeKernel } from '../support/fake-kernel.ts';

const folder = mkdtempSync(`${tmpdir()}/path-routes-`);
after(() => rmSync(folder, { recursive: true }));

class Host extends FakeKernel {
  way: Omit<NextHop, 'source'> = { dev: 'eth0', via: '192.0.2.1' };
  override nextHop(): NextHop {
    return { ...this.way, source: '' };
  }
  to(address: string) {
    return this.state('').routes.filter(({ to }) => to === `${address}/32`);
  }
}

async function hostWith(...routes: (LinkOp & { op: 'set-route' })[]) {
  const kernel = new Host();
  const gateway = { op: 'set-route', to: '0.0.0.0/0', via: '192.0.2.1', dev: 'eth0' } as const;
  await kernel.apply('', [gateway, ...routes]);
  const stateDir = mkdtempSync(`${folder}/`);
  const file = pathRoutesFile(stateDir);
  const renew = async () => {
    const paths = new PathRoutes({ kernel, file, logger: silentLogger });
    await paths.start();
    return paths;
  };
  return { kernel, renew, stateDir, paths: await renew() };
}

test('the route to a node leads where packets go anyway, and the next daemon knows it', async () => {
  const { kernel, paths, renew } = await hostWith();
  assert.equal(await paths.set('198.51.100.7', 1400), true);
  assert.deepEqual(
    kernel.to('198.51.100.7').map(({ dev, via }) => [dev, via]),
    [['eth0', '192.0.2.1']],
  );
  const next = await renew();
  assert.equal(next.mtuTo('198.51.100.7'), 1400);
  await next.set('198.51.100.7', undefined);
  assert.deepEqual(kernel.to('198.51.100.7'), []);
});

test('it follows when the host has another way', async () => {
  const { kernel, paths } = await hostWith();
  await paths.set('198.51.100.7', 1400);
  await kernel.apply('', [{ op: 'set-route', to: '198.51.0.0/16', dev: 'eth1' }]);
  kernel.way = { dev: 'eth1', via: undefined };
  await paths.follow();
  assert.deepEqual(
    kernel.to('198.51.100.7').map(({ dev, via }) => [dev, via]),
    [['eth1', undefined]],
  );
});

test('routes and policies of others stay as they are', async () => {
  const own = { op: 'set-route', to: '198.51.100.7/32', dev: 'tun0' } as const;
  const { kernel, paths } = await hostWith(own);
  assert.equal(await paths.set('198.51.100.7', 1400), false);
  assert.deepEqual(
    kernel.to('198.51.100.7').map(({ dev }) => dev),
    ['tun0'],
  );
  kernel.way = { dev: 'wg0', via: undefined };
  assert.equal(await paths.set('198.51.100.8', 1400), false);
  assert.deepEqual(kernel.to('198.51.100.8'), []);
});

test('they go with the product, also when no daemon runs any more', async () => {
  const { kernel, paths, stateDir } = await hostWith();
  await paths.set('198.51.100.7', 1400);
  await clearPathRoutes(kernel, stateDir);
  assert.deepEqual(kernel.to('198.51.100.7'), []);
  await clearPathRoutes(kernel, `${stateDir}/none`);
});
