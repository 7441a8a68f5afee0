import { waitFor } from '../../../common/async/abort.ts';
import { sleep } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { abbreviate } from '../../../common/base/abbreviate.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { boundedFailures } from '../../../common/edge/routes/failing-routes.ts';
import { boundedRefusals } from '../../../common/edge/routes/refusals.ts';
import { PROXY_ERROR_LENGTH_MAX } from '../../../common/edge/routes/route.ts';
import { HostShutdown } from '../../../proto/gen/swarm/dispatcher.ts';
import type { AgentComponents, AgentInit } from '../components.ts';
import type { AssignedRoutes } from '../routes.ts';
import type { SessionHandlers } from '../session/session.ts';
import type { SessionLoop } from '../session/session-loop.ts';
import type { Reporter } from './reporter.ts';

/** How long a host shutdown waits for the managers, at its start and at its end. */
const SHUTDOWN_REPORT_TIMEOUT_MS = 3_000;
const SHUTDOWN_RETRY_MS = 100;

interface Components extends Pick<AgentComponents, 'clock' | 'logger' | 'netdriver'> {
  readonly sessions: SessionLoop;
  readonly routes: AssignedRoutes;
  readonly reporter: Reporter;
}

/** The state of the host that heartbeats report, including its shutdown. */
export class HostCondition {
  readonly #components: Components;
  readonly #init: AgentInit;
  #shutdown = HostShutdown.NONE;

  constructor(components: Components, init: AgentInit) {
    this.#components = components;
    this.#init = init;
  }

  current(): ReturnType<SessionHandlers['condition']> {
    const ids = this.#init.unreachablePeers?.() ?? [];
    const { netdriver, routes } = this.#components;
    const { proxy } = netdriver;
    const proxyError = proxy.error();
    const refusedRoutes = boundedRefusals(proxy.refusedRoutes());
    const failingRoutes = boundedFailures(proxy.failingRoutes());
    return {
      conntrackFull: this.#init.isConntrackFull?.() ?? false,
      shutdown: this.#shutdown,
      ...this.#init.hostCondition?.(),
      ...(ids.length > 0 && { unreachablePeers: { ids } }),
      ...(refusedRoutes && { refusedRoutes }),
      ...(failingRoutes && { failingRoutes }),
      ...(routes.loaded && { loadedRoutes: routes.loaded }),
      ...(proxyError && { proxyError: abbreviate(proxyError, PROXY_ERROR_LENGTH_MAX) }),
    };
  }

  /** For one session. A deploy waits for the reports of failing routes, so they do not wait for a heartbeat. */
  expedite(signal: AbortSignal): Promise<never> {
    const { netdriver, routes } = this.#components;
    return waitFor<never>(signal, () => netdriver.proxy.onFailingRoutes(() => routes.loads.fire()));
  }

  /** Sends a heartbeat ahead of its time. Later heartbeats repeat it, to a new leader too. */
  async reportShutdown(shutdown: HostShutdown): Promise<void> {
    const { clock, logger, reporter, sessions } = this.#components;
    let failure = 'no response';
    const late = () => new Error(failure);
    this.#shutdown = shutdown;
    await within(clock, { ms: SHUTDOWN_REPORT_TIMEOUT_MS, late }, async (signal) => {
      if (shutdown === HostShutdown.STOPPED) await reporter.flush(signal);
      for (;;) {
        const connection = await sessions.connected(signal);
        const request = { sessionId: sessions.sessionId, ...this.current() };
        try {
          return await connection.heartbeat(request, signal);
        } catch (error) {
          if (!signal.aborted) failure = errorMessage(error);
          // Its session is ending, and the next one takes a moment to replace it.
          await sleep(clock, SHUTDOWN_RETRY_MS, signal);
        }
      }
    }).catch((error: unknown) => {
      logger.warn({ err: errorMessage(error) }, 'failed to notify the managers of the shutdown');
    });
  }
}
