import type { Duplex } from 'node:stream';
import { fileURLToPath } from 'node:url';
import type { FastifyInstance } from 'fastify';
import type { AuditRecorder } from '../../common/api/access/audit.ts';
import type { Startable } from '../../common/async/startable.ts';
import type { Pacing } from '../../common/async/time-slices.ts';
import { errorMessage, failedPrecondition } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { requireManager } from '../api/guards.ts';
import type { RequestListener, SwarmNodeApi } from '../api/index.ts';
import { UserAuthenticator } from '../api/users/authenticator.ts';
import type { NodeApiClient } from '../node-rpc/client.ts';
import type { DashboardEndpoint } from '../options/dashboard-options.ts';
import { AnonymousConnections } from '../user-api/anonymous-connections.ts';
import { LoginsFile } from './logins-file.ts';
import { dashboardRoutes } from './routes.ts';
import type { DashboardServer } from './server.ts';
import type { TlsPort } from './tls-port.ts';

export interface DashboardComponents extends Pacing {
  readonly node: SwarmNodeApi;
  readonly logger: Logger;
  readonly audit: AuditRecorder;
  /** Undefined while the cluster API is starting, or disabled. */
  readonly clusterApi: () =>
    | { readonly route: RequestListener; readonly engines: Pick<NodeApiClient, 'request'> }
    | undefined;
}

export interface DashboardInit {
  readonly stateDir: string;
  readonly endpoint?: DashboardEndpoint | undefined;
  /** The page's files. Default: where the packages have them, beside the daemon's bundle. */
  readonly directory?: string;
}

/** The dashboard's entry points. Its server and files are loaded on first use. */
export class Dashboard implements Startable {
  readonly #components: DashboardComponents;
  readonly #directory: string;
  readonly #users: UserAuthenticator;
  readonly #anonymous: AnonymousConnections;
  readonly #endpoint: DashboardEndpoint | undefined;
  readonly #file: LoginsFile;
  #unsubscribe: (() => void) | undefined;
  #mayHaveLogins = true;
  #port: TlsPort | undefined;
  #server: Promise<DashboardServer> | undefined;

  constructor(components: DashboardComponents, init: DashboardInit) {
    this.#components = components;
    this.#directory = init.directory ?? fileURLToPath(new URL('dashboard', import.meta.url));
    this.#endpoint = init.endpoint;
    this.#users = new UserAuthenticator(components);
    this.#anonymous = new AnonymousConnections(components.clock);
    const { logger, node } = components;
    this.#file = new LoginsFile({ logger, nodeId: () => node.state().nodeId }, init.stateDir);
  }

  addRoutes(app: FastifyInstance): void {
    dashboardRoutes(app, {
      server: () => this.#load(),
      url: () => this.#port?.url,
    });
  }

  async start(): Promise<void> {
    this.#unsubscribe = this.#components.node.onState(() => void this.#followRole());
    await this.#followRole();
    if (!this.#endpoint) return;
    const { TlsPort } = await import('./tls-port.ts');
    const accept = async (socket: Duplex) => (await this.#load()).accept(socket, 'https');
    this.#port = new TlsPort(
      { ...this.#components, accept, anonymous: this.#anonymous },
      this.#endpoint,
    );
    await this.#port.start();
  }

  /** Picks up a renewed `--dashboard-cert`. */
  reload(): void {
    try {
      this.#port?.readCertificate();
    } catch (error) {
      this.#components.logger.error(errorMessage(error));
    }
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    await this.#port?.stop();
    (await this.#server?.catch(() => undefined))?.stop();
    await this.#file.flush();
  }

  /** Leaving the swarm and demotion end all logins, also those that this run has not loaded. */
  async #followRole(): Promise<void> {
    const { localNodeState, role } = this.#components.node.state();
    const hadLogins = this.#mayHaveLogins;
    this.#mayHaveLogins = localNodeState !== 'inactive' && role !== 'worker';
    if (this.#mayHaveLogins || !hadLogins) return;
    const server = await this.#server?.catch(() => undefined);
    await Promise.all([server?.sessions.endAll(), this.#file.save([])]);
  }

  async #load(): Promise<DashboardServer> {
    requireManager(this.#components.node);
    this.#server ??= this.#createServer().catch((error: unknown) => {
      this.#server = undefined;
      throw error;
    });
    return this.#server;
  }

  async #createServer(): Promise<DashboardServer> {
    const clusterApi = this.#components.clusterApi();
    if (!clusterApi) {
      throw failedPrecondition(
        'the dashboard needs the cluster API',
        'Start swarmd without --cluster-api=false, or wait until it has started.',
      );
    }
    const { DashboardServer } = await import('./server.ts');
    return DashboardServer.load(
      {
        ...this.#components,
        ...clusterApi,
        users: this.#users,
        file: this.#file,
        anonymous: this.#anonymous,
      },
      this.#directory,
    );
  }
}
