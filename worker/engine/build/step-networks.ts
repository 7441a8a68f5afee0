import { SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import { type Sandboxes, UNPRIVILEGED_SYSCTLS } from '../network/sandboxes.ts';
import { checkAcceptsContainers } from '../record/network-plan.ts';
import { isActive } from '../record/record.ts';
import { sharedWith } from '../record/shared-namespaces.ts';
import type { ContainerTable } from '../state/table.ts';

export interface StepNetworksComponents {
  readonly netdriver: NetDriverApi;
  readonly random: Random;
  readonly sandboxes: Sandboxes;
  readonly table: ContainerTable;
}

/** What the steps of one build have. */
export interface StepNetwork {
  /** For `buildah build`. */
  readonly arguments: readonly string[];
  /** Set if the steps have a sandbox of their own. */
  readonly netnsPath?: string;
  readonly resolvConf?: string;
  close(): Promise<void>;
}

/** Gives the steps of a build the network that a container has with the same mode. */
export class StepNetworks {
  readonly #components: StepNetworksComponents;

  constructor(components: StepNetworksComponents) {
    this.#components = components;
  }

  /** `mode` is as in `HostConfig.NetworkMode`. A sandbox that outlives this daemon is removed by the next. */
  async open(mode: string, { isLegacy = false } = {}): Promise<StepNetwork> {
    // With `--network=none`, a buildah before 1.27 may still connect the steps to its CNI bridge.
    if (mode === 'none' && isLegacy) return this.#inSandbox(undefined);
    if (mode === 'host' || mode === 'none') return withoutSandbox(`--network=${mode}`);
    const container = sharedWith(mode);
    if (container !== undefined) return withoutSandbox(`--network=ns:${this.#netnsOf(container)}`);
    return this.#onNetwork(mode === '' || mode === 'default' ? 'bridge' : mode);
  }

  /** Throws SWM_NOT_FOUND, and SWM_CONFLICT for a container that does not run. */
  #netnsOf(container: string): string {
    const { record } = this.#components.table.get(container);
    if (isActive(record)) return `/proc/${record.state.pid}/ns/net`;
    const message = `cannot join network of a non running container: ${container}`;
    throw new SwarmError('SWM_CONFLICT', message, { hint: `Start ${record.name} first.` });
  }

  async #onNetwork(name: string): Promise<StepNetwork> {
    const network = this.#components.sandboxes.findLocal(name);
    if (!network) {
      throw new SwarmError('SWM_NOT_FOUND', `this node has no network ${name} for build steps`, {
        hint: 'Build steps can use node-local networks, "host" and "none", but not swarm-scoped networks.',
      });
    }
    checkAcceptsContainers(network);
    return this.#inSandbox(network);
  }

  async #inSandbox(network: ReturnType<Sandboxes['findLocal']>): Promise<StepNetwork> {
    const { netdriver, random } = this.#components;
    const containerId = newHexId(random);
    const close = () => netdriver.removeSandbox(containerId);
    try {
      await netdriver.createSandbox({
        containerId,
        containerName: `build-${containerId.slice(0, 12)}`,
        hostname: containerId.slice(0, 12),
        mode: network ? 'container' : 'none',
        ports: [],
        dns: { nameservers: [], search: [], options: [] },
        extraHosts: [],
        sysctls: UNPRIVILEGED_SYSCTLS,
      });
      const endpoint = { endpointId: newHexId(random), addresses: [], aliases: [] };
      if (network) await netdriver.connect(containerId, { ...endpoint, network });
      const { netnsPath = '', resolvConf = '' } = netdriver.sandbox(containerId)?.info ?? {};
      const place = netnsPath ? `ns:${netnsPath}` : 'host';
      return {
        arguments: [`--network=${place}`, ...dnsArguments(resolvConf)],
        netnsPath,
        resolvConf,
        close,
      };
    } catch (error) {
      await close();
      throw error;
    }
  }
}

function withoutSandbox(argument: string): StepNetwork {
  return { arguments: [argument], close: async () => {} };
}

const DNS_OPTIONS: Readonly<Record<string, string>> = {
  nameserver: '--dns',
  search: '--dns-search',
  options: '--dns-option',
};

/** It writes an /etc/resolv.conf of its own for the steps. */
function dnsArguments(resolvConf: string): string[] {
  return resolvConf.split('\n').flatMap((line) => {
    const [keyword = '', ...values] = line.trim().split(/\s+/);
    const option = DNS_OPTIONS[keyword];
    return option ? values.map((value) => `${option}=${value}`) : [];
  });
}
