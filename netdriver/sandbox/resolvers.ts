import type { Clock } from '../../common/async/clock.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import { HOST, type Kernel } from '../kernel/types.ts';
import type { Forwarder, Upstream } from '../resolver/forwarder.ts';
import type { HostResolvConf } from '../resolver/host-resolv-conf.ts';
import { Resolver } from '../resolver/resolver.ts';
import type { NameDirectory } from './name-directory.ts';
import type { Sandbox } from './sandbox.ts';

interface Components {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly names: NameDirectory;
  readonly forwarder: Forwarder;
  readonly hostResolvConf: HostResolvConf;
}

/** Each container that has a network with names gets a resolver of its own, which answers inside it. */
export class Resolvers {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Unless it runs, or is not wanted. */
  async start(sandbox: Sandbox): Promise<void> {
    if (!sandbox.wantsResolver || sandbox.resolver) return;
    const { names } = this.#components;
    const { dns } = sandbox.config;
    const server = new Resolver(this.#components, {
      containerId: sandbox.id,
      netns: sandbox.netns,
      view: {
        tables: () => names.tablesFor(sandbox),
        upstreams: () => this.#upstreams(sandbox),
        keepSingleLabels: dns.options.some((option) => /^ndots:[1-9]/.test(option)),
      },
    });
    sandbox.resolver = { server, ...(await server.start()) };
  }

  stop(sandbox: Sandbox): void {
    sandbox.resolver?.server.stop();
    sandbox.resolver = undefined;
  }

  /** Servers that the user named are asked from inside the container, the host's from the host. */
  #upstreams(sandbox: Sandbox): Upstream[] {
    const named = sandbox.config.dns.nameservers;
    if (named.length > 0) return named.map((address) => ({ address, netns: sandbox.netns }));
    if (sandbox.isInternal) return [];
    const { nameservers } = this.#components.hostResolvConf.read();
    return nameservers.map((address) => ({ address, netns: HOST }));
  }
}
