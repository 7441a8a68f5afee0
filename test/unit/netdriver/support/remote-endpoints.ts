import { readGrant } from '../../../../common/system/crypto/grants.ts';
import type { GossipTable } from '../../../../netdriver/gossip/types.ts';
import { type EndpointEntry, endpointOf } from '../../../../netdriver/records/endpoint.ts';
import { EndpointRecord } from '../../../../proto/gen/swarm/gossip.ts';
import type { GossipBus } from './gossip-bus.ts';
import { testGrant } from './granted-driver.ts';

export type EndpointState = Partial<Omit<EndpointRecord, 'grant'>>;

/** An endpoint of a node that exists only as gossip entries. */
export class RemoteEndpoint {
  readonly #bus: GossipBus;
  readonly #grant: Buffer;
  readonly place: { readonly networkId: string; readonly owner: string; readonly key: string };
  #record: EndpointRecord;

  /** Signs its grant; `announce` writes the entries. */
  constructor(
    bus: GossipBus,
    place: RemoteEndpoint['place'],
    address: string,
    grant: Parameters<typeof testGrant>[3] = {},
  ) {
    this.#bus = bus;
    this.place = place;
    this.#grant = testGrant(place.owner, place.networkId, address, grant);
    this.#record = EndpointRecord.fromPartial({ grant: this.#grant });
  }

  /** What a node makes of it. */
  get entry(): EndpointEntry {
    const { key, owner } = this.place;
    return { key, owner, record: endpointOf(readGrant(this.#grant), this.#record) };
  }

  announce(state: EndpointState = {}): void {
    this.#write('peers', this.#grant);
    this.update(state);
  }

  update(state: EndpointState): void {
    this.#record = { ...this.#record, ...state };
    this.#write('endpoints', EndpointRecord.encode(this.#record).finish());
  }

  withdraw(): void {
    for (const table of ['endpoints', 'peers'] as const) this.#bus.delete({ ...this.place, table });
  }

  #write(table: GossipTable, value: Uint8Array): void {
    this.#bus.write({ ...this.place, table, value });
  }
}
