import type { TestContext } from 'node:test';
import type { ApiCertificate } from '../../../../../common/api/routes.ts';
import { sleep } from '../../../../../common/async/clock.ts';
import { parseRoutes } from '../../../../../common/edge/routes/parse.ts';
import type { ControllerRunner } from '../../../../../manager/controller/runner.ts';
import { CertificateController } from '../../../../../manager/edge/certificates/controller.ts';
import { CertificatePruner } from '../../../../../manager/edge/certificates/pruner.ts';
import { certificateStatus } from '../../../../../manager/model/routes/certificates/status.ts';
import { acmeSpecOf, patchRouteConfig } from '../../../../../manager/model/routes/config.ts';
import { leaderControl, type OperationContext } from '../../../../../manager/server/operations.ts';
import { type AcmeSpec, RouteConfigSpec } from '../../../../../proto/gen/swarm/routes.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { DIRECTORY, FakeAcme } from '../../../../support/fake-acme.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { World } from '../../health/findings/world.ts';

/** How long the entry nodes take to load a table. */
const LOAD_MS = 2_000;
export const HOST = 'shop.example.com';
export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

/** The certificate controllers, a fake CA, and the entry nodes `a` and `b` at 192.0.2.1 and .2. */
export class CertificateWorld extends World {
  readonly ca = new FakeAcme();
  readonly #components = {
    store: this.store,
    clock: this.clock,
    random: seededRandom(1),
    loadBarrier: { untilLoaded: () => sleep(this.clock, LOAD_MS) },
    ...this.ca.portsFor(this.clock),
  };
  readonly control = leaderControl(this.#components as unknown as OperationContext);
  #runners: ControllerRunner[] = [];

  static async start(t: TestContext, acme: Partial<AcmeSpec> = {}): Promise<CertificateWorld> {
    const world = new CertificateWorld();
    t.after(() => world.#stop());
    await world.nodes(['a', 'b'], (i) => ({
      status: { state: NodeState.READY, addr: `192.0.2.${i + 1}` },
    }));
    await world.configure({ directory: DIRECTORY, termsAgreed: true, ...acme });
    await world.failover();
    return world;
  }

  async failover(): Promise<void> {
    await this.#stop();
    this.#runners = [
      runnerOf(CertificateController, this.#components),
      runnerOf(CertificatePruner, this.#components),
    ];
    for (const runner of this.#runners) await runner.start();
  }

  configure(acme: Partial<AcmeSpec>): Promise<void> {
    return this.store.update((tx) =>
      patchRouteConfig(tx, {
        spec: RouteConfigSpec.fromPartial({ acme: { ...acmeSpecOf(tx), ...acme } }),
      }),
    );
  }

  /** Replaces the routes of the one service, which the stack `shop` owns. */
  async route(...texts: string[]): Promise<void> {
    const annotations = { name: 'web', labels: { 'com.docker.stack.namespace': 'shop' } };
    if (!this.store.view((tx) => tx.count('service')))
      await this.service('web', { spec: { annotations } });
    await this.store.update((tx) => {
      const service = tx.get('service', 'webid')!;
      const routing = { routes: texts.flatMap((text) => parseRoutes(text)) };
      tx.update('service', { ...service, spec: { ...service.spec!, routing } });
    });
  }

  status(host = HOST): ApiCertificate {
    return this.store.view((tx) => certificateStatus(tx, host, new Date(this.clock.now())))!;
  }

  /** The default is long enough for an order, and shorter than any backoff. */
  async after(ms = 5_000): Promise<ApiCertificate> {
    await this.clock.advance(ms);
    return this.status();
  }

  async serve(options = ''): Promise<ApiCertificate> {
    await this.route(`${HOST}:80${options}`);
    return this.after();
  }

  async renew(): Promise<ApiCertificate> {
    await this.control.renewCertificate({ host: HOST });
    return this.after();
  }

  async #stop(): Promise<void> {
    for (const runner of this.#runners) await runner.stop();
  }
}
