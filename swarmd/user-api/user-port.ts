import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { ManagerApi } from '../../manager/index.ts';
import type { UserPort as Setting } from '../../proto/gen/swarm/users.ts';
import type { HostPort } from '../machine/addresses.ts';
import { UserApi, type UserApiComponents } from './user-api.ts';

const RETRY_MS = 5_000;

export interface UserPortInit {
  /** The node's option, which takes precedence over the cluster's setting. */
  readonly address: HostPort | undefined;
  readonly sans: readonly string[];
}

/** Runs the user API where the node's option or the cluster's setting asks for it. */
export class UserPort implements Startable {
  readonly #components: UserApiComponents;
  readonly #init: UserPortInit;
  readonly #loop: TriggerLoop;
  #running: { readonly port: number; readonly api: UserApi } | undefined;
  #manager: ManagerApi | undefined;
  #offState: (() => void) | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(components: UserApiComponents, init: UserPortInit) {
    this.#components = components;
    this.#init = init;
    this.#loop = new TriggerLoop(components, {
      act: () => this.#reconcile(),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        components.logger.error({ err: errorMessage(error) }, 'cannot apply the user port'),
    });
  }

  /** The address for Docker contexts, if the node's option sets it. */
  get optionHost(): string | undefined {
    return this.#init.address && this.#running?.api.host;
  }

  warnings(): string[] {
    return this.#running?.api.warnings() ?? [];
  }

  async start(): Promise<void> {
    if (this.#init.address) return this.#run(this.#init.address);
    this.#offState = this.#components.node.onState(() => this.#loop.fire());
    await this.#loop.start();
  }

  async stop(): Promise<void> {
    this.#offState?.();
    await this.#loop.stop();
    this.#unsubscribe?.();
    await this.#running?.api.stop();
  }

  async #reconcile(): Promise<void> {
    const { manager } = this.#components.node;
    if (manager !== this.#manager) {
      this.#manager = manager;
      this.#unsubscribe?.();
      this.#unsubscribe = manager?.subscribe(({ changes, restored }) => {
        if (restored || changes.some(({ kind }) => kind === 'cluster')) this.#loop.fire();
      });
    }
    const setting = this.#setting();
    const port = setting?.isEnabled ? setting.port : undefined;
    if (port === this.#running?.port) return;
    await this.#running?.api.stop();
    this.#running = undefined;
    if (port) await this.#run({ host: '', port });
  }

  #run(address: HostPort): Promise<void> {
    const storedNames = () => this.#storedNames();
    const api = new UserApi(this.#components, { address, sans: this.#init.sans, storedNames });
    this.#running = { port: address.port, api };
    return api.start();
  }

  #setting(): Setting | undefined {
    return this.#components.node.manager?.readLocal((tx) => [...tx.all('cluster')][0]?.userPort);
  }

  #storedNames(): string[] {
    const { names = [], nodeHosts = [] } = this.#setting() ?? {};
    const { nodeId } = this.#components.node.state();
    const own = nodeHosts.filter((each) => each.nodeId === nodeId).map(({ host }) => host);
    return [...names, ...own.sort()];
  }
}
