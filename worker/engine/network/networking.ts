import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import type { AllowLists } from '../../../common/edge/allow-lists.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { EndpointInfo, NetDriverApi } from '../../../netdriver/index.ts';
import type { CanaryTask } from '../../../proto/gen/swarm/canary.ts';
import { checkConfigSize } from '../../runtime/config-size.ts';
import type { EventBus } from '../events.ts';
import {
  checkAcceptsContainers,
  checkEndpoint,
  mergeEndpoint,
  sandboxMode,
} from '../record/network-plan.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import type { ContainerAttachment, EndpointSettings } from '../types.ts';
import type { Sandboxes } from './sandboxes.ts';
import type { SwarmAttachments } from './swarm-attachments.ts';

export interface NetworkingComponents {
  readonly netdriver: NetDriverApi;
  readonly logger: Logger;
  readonly table: ContainerTable;
  readonly attachments: SwarmAttachments;
  readonly sandboxes: Sandboxes;
  readonly events: EventBus;
}

/** Connects containers to networks and disconnects them, running or not. */
export class Networking {
  readonly #parts: NetworkingComponents;

  constructor(components: NetworkingComponents) {
    this.#parts = components;
  }

  async connect(
    entry: ContainerEntry,
    network: string,
    settings: EndpointSettings,
    networkName?: string,
  ): Promise<void> {
    const { attachments, events, sandboxes, table } = this.#parts;
    checkConfigSize('EndpointConfig', settings);
    checkEndpoint(settings);
    await entry.lock.run(async () => {
      const local = sandboxes.findLocal(network);
      checkAcceptsContainers(local);
      const [listed] = this.#listedAs(entry, network, networkName);
      if (listed && !entry.active) {
        const merged = mergeEndpoint(entry.record.networks[listed] ?? {}, settings);
        checkConfigSize('EndpointConfig', merged);
        checkEndpoint(merged);
        await table.update(entry, { networks: { ...entry.record.networks, [listed]: merged } });
        return;
      }
      if (listed || this.#endpoint(entry, network)) {
        throw new SwarmError(
          'SWM_PERMISSION_DENIED',
          `endpoint with name ${entry.record.name} already exists in network ${local?.name ?? networkName ?? network}`,
          { hint: `container ${entry.id} is already attached to network ${network}` },
        );
      }
      if (['host', 'joined'].includes(sandboxMode(entry.record.hostConfig))) {
        throw new SwarmError(
          'SWM_FAILED_PRECONDITION',
          'container sharing network namespace with another container or host cannot be connected to any other network',
        );
      }
      checkLimit(ENGINE_LIMITS.networks, 'networks', Object.keys(entry.record.networks).length + 1);
      const name = local?.name ?? network;
      if (!entry.active) {
        if (!local && !attachments.attacher) throw notFound(network);
        const resolved =
          !local && networkName ? { [name]: { id: network, name: networkName } } : {};
        await table.update(entry, {
          networks: { ...entry.record.networks, [name]: settings },
          swarmNetworks: { ...entry.record.swarmNetworks, ...resolved },
        });
        return;
      }
      await sandboxes.connect(entry, name, settings);
      const networks = { ...entry.record.networks, [name]: settings };
      await table.update(entry, { networks, ...this.#sandbox(entry) });
      const endpoint = this.#endpoint(entry, name);
      const id = endpoint?.networkId ?? name;
      events.emit('network', 'connect', id, {
        container: entry.id,
        name: endpoint?.networkName ?? name,
      });
    });
  }

  async disconnect(entry: ContainerEntry, network: string, name?: string): Promise<void> {
    const { attachments, events, sandboxes, table } = this.#parts;
    await entry.lock.run(async () => {
      const endpoint = this.#endpoint(entry, network);
      const listed = this.#listedAs(entry, network, name);
      if (!endpoint && listed.length === 0) {
        throw new SwarmError(
          'SWM_FAILED_PRECONDITION',
          `container ${entry.id} is not connected to network ${network}`,
        );
      }
      if (endpoint) await sandboxes.disconnect(entry, endpoint.networkId);
      // A container that is about to restart still holds its swarm addresses.
      for (const { network: key, networkId } of entry.record.attachments) {
        if (listed.includes(key)) await attachments.release(entry, networkId);
      }
      const others = <T>(all: Readonly<Record<string, T>> = {}) =>
        Object.fromEntries(Object.entries(all).filter(([key]) => !listed.includes(key)));
      await table.update(entry, {
        networks: others(entry.record.networks),
        swarmNetworks: others(entry.record.swarmNetworks),
        ...this.#sandbox(entry),
      });
      if (!endpoint) return;
      const { networkId, networkName } = endpoint;
      events.emit('network', 'disconnect', networkId, { container: entry.id, name: networkName });
    });
  }

  async setCanary(entry: ContainerEntry, canary: CanaryTask | undefined): Promise<void> {
    await entry.lock.run(() => {
      this.#parts.netdriver.setCanary(entry.id, canary);
      return this.#parts.table.note(entry, { canary, ...this.#sandbox(entry) });
    });
  }

  async setAllowLists(entry: ContainerEntry, allowLists: AllowLists): Promise<void> {
    await entry.lock.run(async () => {
      try {
        await this.#parts.netdriver.setAllowLists(entry.id, allowLists);
      } finally {
        // A restarted daemon publishes and announces the ports before the agent runs.
        await this.#parts.table.note(entry, { allowLists, ...this.#sandbox(entry) });
      }
    });
  }

  attachments(): ContainerAttachment[] {
    return this.#parts.table.all().flatMap((entry) =>
      entry.record.attachments.map(({ id, networkId }) => ({
        id,
        containerId: entry.id,
        ...(this.#isUnplugged(entry, networkId) ? { isUnplugged: true as const } : {}),
      })),
    );
  }

  /** See `EngineApi`. */
  async reattach({ id, containerId, isUnplugged }: ContainerAttachment): Promise<void> {
    const { logger, sandboxes, table } = this.#parts;
    const entry = table.byId(containerId);
    await entry?.lock.run(async () => {
      const { attachments } = entry.record;
      const lost = attachments.find((one) => one.id === id);
      if (!lost) return;
      // A `network connect` that held the lock has finished in the meantime.
      if (isUnplugged && !this.#isUnplugged(entry, lost.networkId)) return;
      try {
        // A stopped container requests its address on the next start.
        if (entry.active) await sandboxes.reconnect(entry, lost);
        else await table.update(entry, { attachments: attachments.filter((one) => one !== lost) });
      } catch (error) {
        if (!isSwarmError(error, 'SWM_NOT_FOUND', 'SWM_PERMISSION_DENIED')) throw error;
        logger.warn({ ...lost, id: entry.id, err: error }, 'container lost its network attachment');
        await table.update(entry, { attachments: attachments.filter((one) => one !== lost) });
      }
      await table.update(entry, this.#sandbox(entry));
    });
  }

  #isUnplugged(entry: ContainerEntry, networkId: string): boolean {
    const sandbox = entry.active ? this.#parts.netdriver.sandbox(entry.id) : undefined;
    return sandbox?.endpoints.every(({ network }) => network.id !== networkId) ?? false;
  }

  /** The keys of `record.networks` that refer to a network, which may be its name or its ID. */
  #listedAs(entry: ContainerEntry, network: string, name: string | undefined): string[] {
    const { sandboxes } = this.#parts;
    const { networks, swarmNetworks } = entry.record;
    const local = sandboxes.findLocal(network);
    const endpoint = this.#endpoint(entry, network);
    const refs = [network, name, local?.name, endpoint?.networkId, endpoint?.networkName];
    return Object.keys(networks).filter((key) => {
      const own = sandboxes.findLocal(key);
      if (own && local) return own.id === local.id;
      const swarm = swarmNetworks?.[key];
      return [key, swarm?.id, swarm?.name].some((ref) => ref && refs.includes(ref));
    });
  }

  /** By name, id or id prefix of the network. */
  #endpoint(entry: ContainerEntry, network: string): EndpointInfo | undefined {
    const endpoints = entry.record.sandbox?.info.endpoints ?? [];
    return (
      endpoints.find(({ networkId, networkName }) => [networkId, networkName].includes(network)) ??
      endpoints.find(({ networkId }) => networkId.startsWith(network))
    );
  }

  #sandbox(entry: ContainerEntry) {
    const sandbox = this.#parts.netdriver.sandbox(entry.id);
    return sandbox ? { sandbox } : {};
  }
}

function notFound(network: string): SwarmError {
  return new SwarmError('SWM_NOT_FOUND', `network ${network} not found`);
}
