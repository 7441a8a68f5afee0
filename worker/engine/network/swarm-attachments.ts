import { SwarmError } from '../../../common/base/errors.ts';
import type { EndpointConfig } from '../../../netdriver/index.ts';
import type { ContainerRecord, SwarmAttachment } from '../record/record.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import type { SwarmAttacher } from '../types.ts';

/** The aliases and addresses that a container requests on a network. */
interface Wanted {
  readonly network: string;
  readonly aliases: readonly string[];
  /** IP addresses without prefix length; if empty, any address. */
  readonly addresses: readonly string[];
}

/**
 * Containers' addresses on swarm networks. Each is listed in its container's record; the agent
 * releases those that no record lists (see `EngineApi.attachments`).
 */
export class SwarmAttachments {
  readonly #table: ContainerTable;
  attacher: SwarmAttacher | undefined;

  constructor(components: { readonly table: ContainerTable }) {
    this.#table = components.table;
  }

  /** Acquires an address, reusing the recorded one while the managers still know it. */
  async take(entry: ContainerEntry, wanted: Wanted): Promise<Omit<EndpointConfig, 'endpointId'>> {
    const { network } = wanted;
    const isWaiting = entry.record.state.status === 'restarting';
    if (!this.attacher) throw noSwarm(network, isWaiting);
    if (isWaiting) {
      await this.#table.updateState(entry, {
        error: `waiting for an address on network ${network}`,
      });
    }
    const held = entry.record.attachments.map(({ id }) => id);
    const request = { ...wanted, containerId: entry.id, held };
    const attaching = new AbortController();
    entry.attaching = attaching;
    try {
      const taken = await this.attacher.attach(request, attaching.signal);
      const { attachmentId: id, endpoint } = taken;
      const networkId = endpoint.network.id;
      // One address is enough to request the same again: the other family's is derived from it.
      const address = endpoint.addresses[0]?.split('/', 1)[0] ?? '';
      const resolved = { [network]: { id: networkId, name: endpoint.network.name } };
      const swarmNetworks = { ...entry.record.swarmNetworks, ...resolved };
      await this.#put(entry, { id, networkId, network, address }, { swarmNetworks });
      return endpoint;
    } finally {
      entry.attaching = undefined;
    }
  }

  /** Releases all of the container's attachments, or those on one network. */
  async release(entry: ContainerEntry, networkId?: string): Promise<void> {
    const isSelected = (one: SwarmAttachment) => !networkId || one.networkId === networkId;
    const released = entry.record.attachments.filter(isSelected);
    if (released.length === 0) return;
    const attachments = entry.record.attachments.filter((one) => !isSelected(one));
    await this.#table.note(entry, { attachments });
    await Promise.all(released.map(({ id }) => this.attacher?.detach(id)));
  }

  /** Releases attachments on other networks, which the container left while it was not running. */
  async keepOnly(entry: ContainerEntry, networkIds: readonly string[]): Promise<void> {
    for (const { networkId } of entry.record.attachments) {
      if (!networkIds.includes(networkId)) await this.release(entry, networkId);
    }
  }

  /** Restores a lost attachment in the record, so that the agent detects the loss again. */
  async restore(entry: ContainerEntry, lost: SwarmAttachment): Promise<void> {
    await this.release(entry, lost.networkId);
    await this.#put(entry, lost);
  }

  async #put(
    entry: ContainerEntry,
    attachment: SwarmAttachment,
    more: Pick<ContainerRecord, 'swarmNetworks'> = {},
  ): Promise<void> {
    const { networkId } = attachment;
    const others = entry.record.attachments.filter((one) => one.networkId !== networkId);
    await this.#table.update(entry, { ...more, attachments: [...others, attachment] });
  }
}

/** A starting node may still have to rejoin its swarm or be unlocked. */
function noSwarm(network: string, isWaiting: boolean): SwarmError {
  if (!isWaiting) return new SwarmError('SWM_NOT_FOUND', `network ${network} not found`);
  const message = `waiting for network ${network}: it is not a local network, and this node is not in a swarm yet`;
  return new SwarmError('SWM_UNAVAILABLE', message);
}
