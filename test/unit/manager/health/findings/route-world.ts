import type { TestContext } from 'node:test';
import { parseRoutes } from '../../../../../common/edge/routes/parse.ts';
import { mapRouteSecrets } from '../../../../../common/edge/routes/secrets.ts';
import { withRoutes } from '../../../../../manager/admission/routes/derive.ts';
import { settingsDigest } from '../../../../../manager/model/routes/certificates/schedule.ts';
import { ROUTE_CONFIG_ID } from '../../../../../manager/model/routes/config.ts';
import {
  CertificateFailure,
  HostCertificate,
  IssuedCertificate,
  RouteConfig,
  RouteConfigSpec,
} from '../../../../../proto/gen/swarm/routes.ts';
import { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { type ListenStatus, NodeState, NodeStatus } from '../../../../../proto/gen/swarm/types.ts';
import { AlertWorld } from '../alerts/alert-world.ts';

export const HOST = 'shop.example.com';
const ACME = { directory: 'https://ca.invalid/directory', termsAgreed: true };

/** Nodes `a` and `b` at 192.0.2.1 and .2, and `web` with one task. `HOST` has no certificate yet. */
export async function routedWorld(
  t: TestContext,
  routes = `${HOST}:80`,
  listening: Partial<ListenStatus> = { open: ['80/tcp'] },
): Promise<AlertWorld> {
  const world = await AlertWorld.start(t);
  for (const [i, id] of ['a', 'b'].entries()) {
    await world.patch('node', id, {
      status: NodeStatus.fromPartial({ state: NodeState.READY, addr: `192.0.2.${i + 1}` }),
    });
  }
  await world.store.update((tx) => {
    tx.create(
      'routeConfig',
      RouteConfig.fromPartial({ id: ROUTE_CONFIG_ID, spec: { acme: ACME } }),
    );
    tx.create('certificate', HostCertificate.fromPartial({ id: HOST }));
  });
  const mode = { $case: 'replicated', replicated: { replicas: 1 } } as const;
  const spec = withRoutes(
    ServiceSpec.fromPartial({ annotations: { name: 'web' }, mode }),
    parseRoutes(routes).map((route) => mapRouteSecrets(route, ({ name }) => ({ name, id: name }))),
  );
  await world.service('web', { spec });
  await world.task('web', {
    endpoint: { spec: spec.endpoint },
    status: { container: { listening } },
  });
  return world;
}

export function constrain(world: AlertWorld, ...constraints: string[]): Promise<void> {
  return world.patch('routeConfig', ROUTE_CONFIG_ID, {
    spec: RouteConfigSpec.fromPartial({ acme: ACME, constraints }),
  });
}

export function issue(world: AlertWorld, lifetimeSeconds = 86_400): Promise<void> {
  const at = (share: number) => new Date(world.clock.now() + share * lifetimeSeconds * 1_000);
  const issued = IssuedCertificate.fromPartial({
    source: ACME.directory,
    notBefore: at(0),
    renewAt: at(0.5),
    notAfter: at(1),
  });
  return world.patch('certificate', HOST, { issued, failure: undefined, renewalRequested: false });
}

/** With other `settings`, the order is being retried. */
export function failOrder(
  world: AlertWorld,
  settings = world.store.view(settingsDigest),
): Promise<void> {
  const failure = CertificateFailure.fromPartial({
    message: 'connection refused',
    directory: ACME.directory,
    settings,
  });
  return world.patch('certificate', HOST, { failure, renewalRequested: true });
}
