import type { TestContext } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { parseRoutes } from '../../../../../common/edge/routes/parse.ts';
import { mapRouteSecrets } from '../../../../../common/edge/routes/secrets.ts';
import { VERSION_LABEL, VERSION_OF_LABEL } from '../../../../../common/workloads/file-versions.ts';
import { withRouteClaims } from '../../../../../manager/model/routes/claims.ts';
import { virtualHostOf } from '../../../../../manager/nodes/dispatcher/routes/virtual-host.ts';
import type { WriteTx } from '../../../../../manager/store/types.ts';
import { Secret, Service } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeDescription, NodeRole } from '../../../../../proto/gen/swarm/types.ts';
import { issue } from '../../../../support/route-secrets.ts';
import { CertificateWorld, HOST } from './certificate-world.ts';

/** Changes routes and secrets, and records what entry nodes are told after every commit. */
export async function hostWorld(t: TestContext, host = HOST) {
  const world = await CertificateWorld.start(t);
  const secrets = new Map<string, string>();
  const history: string[] = [];
  const table = () => world.store.view((tx) => virtualHostOf(tx, host));
  /** A secret's name, `internal`, `acme` or `none`. */
  const served = (): string => {
    const chain = table()?.certificate?.chainPem;
    if (!chain) return 'none';
    return secrets.get(chain) ?? (JSON.parse(chain).serial.startsWith('s') ? 'acme' : 'internal');
  };
  t.after(
    world.store.subscribe(() => {
      if (table() && history.at(-1) !== served()) history.push(served());
    }),
  );
  /** A service's name starts with its stack's. Without routes, it is removed. */
  const write = (tx: WriteTx, id: string, label: string): void => {
    const old = tx.get('service', id);
    if (!label) {
      tx.remove('service', id);
      return;
    }
    const routes = parseRoutes(label).map((route) =>
      mapRouteSecrets(route, ({ name }) => ({ name, id: name })),
    );
    const annotations = { name: id, labels: { [STACK_LABEL]: id.split('_')[0] } };
    const spec = { annotations, routing: { routes } };
    const service = Service.fromPartial({ ...old, id, spec, previousSpec: old?.spec });
    const now = new Date(world.clock.now());
    tx[old ? 'update' : 'create']('service', withRouteClaims(tx, service, now));
  };
  return {
    world,
    history,
    served,
    table,
    write,
    /** One transaction, and the time for an order. */
    async change(services: Record<string, string>, ms = 5_000): Promise<void> {
      await world.store.update((tx) => {
        for (const [id, label] of Object.entries(services)) write(tx, id, label);
      });
      await world.after(ms);
    },
    async secret(name: string, { subject = host, stack = '', to = Date.UTC(2100, 0) } = {}) {
      const { cert, key } = await issue(subject, { to });
      secrets.set(cert, name);
      const labels = {
        ...(stack && { [STACK_LABEL]: stack }),
        ...(name.includes('.v') && {
          [VERSION_OF_LABEL]: name.split('.')[0],
          [VERSION_LABEL]: name.slice(-1),
        }),
      };
      const spec = { annotations: { name, labels }, data: Buffer.from(cert + key) };
      await world.store.update((tx) => tx.create('secret', Secret.fromPartial({ id: name, spec })));
      await world.after();
    },
    /** Node `a` becomes a manager of that level. */
    async level(featureLevel: number): Promise<void> {
      await world.store.update((tx) => {
        const node = tx.get('node', 'a')!;
        const engine = { engineVersion: `0.${featureLevel}.0` };
        const description = NodeDescription.fromPartial({ engine, featureLevel });
        tx.update('node', { ...node, role: NodeRole.MANAGER, description });
      });
      await world.after();
    },
  };
}
