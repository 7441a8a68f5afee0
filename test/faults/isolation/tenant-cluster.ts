import assert from 'node:assert/strict';
import type { Caller } from '../../../common/api/access/roles.ts';
import { silentLogger } from '../../../common/log/logger.ts';
import type { ManagerApi, ReadTx } from '../../../manager/index.ts';
import { isUnderWay } from '../../../manager/model/specs/stack-content.ts';
import { setCaller } from '../../../swarmd/api/access/caller.ts';
import { createApp } from '../../../swarmd/api/app.ts';
import { EventHub } from '../../../swarmd/api/events/event-hub.ts';
import { ControlPlane } from '../../sim/control-plane.ts';
import { FakeNode } from '../../unit/swarmd/api/bench.ts';

export type Call = readonly [method: 'POST' | 'PUT' | 'DELETE', url: string, body?: object];
export type TenantCluster = Awaited<ReturnType<typeof tenantCluster>>;

export const ADMIN: Caller = { Name: 'root', Role: 'admin', Via: 'socket' };

export function deployerOf(stack: string): Caller {
  return { Name: `ci-${stack}`, Role: 'deployer', Stacks: [stack], Via: 'token' };
}

/** The real API, with its guard, in front of a control plane on virtual time. */
export async function tenantCluster() {
  const plane = await ControlPlane.start(1);
  const { store, clock, random, control } = plane;
  const view = <T>(read: (tx: ReadTx) => T) => store.view(read);
  const read = async <T>(each: (tx: ReadTx) => T) => view(each);
  const node = new FakeNode();
  const manager = {
    control,
    read,
    readLatest: read,
    readLocal: view,
    subscribe: store.subscribe.bind(store),
    members: () => [],
  };
  node.become(
    { nodeId: 'n1', localNodeState: 'active', role: 'manager' },
    manager as unknown as ManagerApi,
  );
  let caller = ADMIN;
  const app = createApp(
    { node, clock, random, logger: silentLogger, events: new EventHub() },
    (each) => each.addHook('onRequest', async ({ raw }) => setCaller(raw, caller)),
  );

  /** `{version}` in the URL stands for the object's current version. */
  async function send(who: Caller, [method, url, payload]: Call) {
    caller = who;
    const object = url.includes('{version}')
      ? await app.inject(url.split('/', 3).join('/'))
      : undefined;
    const versioned = url.replace('{version}', object?.json().Version?.Index ?? 0);
    return plane.during(
      Promise.resolve(app.inject({ method, url: versioned, ...(payload && { payload }) })),
    );
  }

  return {
    plane,
    view,
    send,
    async succeed(who: Caller, call: Call) {
      const { statusCode, body } = await send(who, call);
      assert.ok(statusCode < 300, `${call[1]}: ${body}`);
    },
    /** As `volume create` on the node's own socket. */
    async createVolume(name: string) {
      await plane.nodes[0]!.engine.volumes.create({ name });
      await plane.run(2_000);
    },
    async settle(name: string) {
      const stack = () => view((tx) => tx.find('stack', { name })[0]);
      await clock.until(() => !isUnderWay(stack()), 400_000, 500);
    },
    async stop() {
      await app.close();
      await plane.stop();
    },
  };
}
