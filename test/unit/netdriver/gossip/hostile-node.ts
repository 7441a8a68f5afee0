import { Keyring } from '../../../../netdriver/gossip/tables/keyring.ts';
import type { RequestProtocol } from '../../../../netdriver/gossip/transport/transport.ts';
import {
  ClusterGossip,
  GossipRow,
  GossipRows,
  MemberState,
  Probe,
  ProbeAck,
  SyncRequest,
  SyncResponse,
} from '../../../../proto/gen/swarm/gossip.ts';
import fc from '../../../support/fast-check.ts';
import { identityOf, type SimCluster } from './sim-cluster.ts';
import type { SimTransport } from './sim-network.ts';

/** Rows and statements with a signature, or what shall pass for them. */
type Sealed =
  | { readonly type: 'row'; readonly row: GossipRow; readonly signed: boolean }
  | { readonly type: 'state'; readonly state: MemberState; readonly signed: boolean }
  /** Something genuine that it once heard, maybe with one byte changed. */
  | { readonly type: 'replay'; readonly nth: number; readonly change?: [at: number, bits: number] }
  | { readonly type: 'bytes'; readonly bytes: Uint8Array };

export type HostileMessage =
  | { readonly type: 'rows'; readonly topic: string; readonly rows: readonly Sealed[] }
  | {
      readonly type: 'cluster';
      readonly members: readonly Sealed[];
      readonly unreachable: string[];
    }
  | { readonly type: 'probe'; readonly to: string; readonly probe: Probe }
  | {
      readonly type: 'sync';
      readonly to: string;
      readonly request: Pick<SyncRequest, 'networks' | 'leaving' | 'ownOnly'>;
      readonly members: readonly Sealed[];
      readonly rows: readonly Sealed[];
    }
  | { readonly type: 'publish'; readonly topic: string; readonly bytes: Uint8Array }
  | {
      readonly type: 'request';
      readonly to: string;
      readonly protocol: RequestProtocol;
      readonly bytes: Uint8Array;
    };

const PROTOCOLS = { probe: '/swarm/probe/1', sync: '/swarm/sync/1' } as const;

export interface Surroundings {
  /** Nodes, networks and keys that there are; others are made up. */
  readonly nodes: readonly string[];
  readonly networks: readonly string[];
  readonly keys: readonly string[];
  /** What honest nodes have for versions and times at the moment. */
  readonly now: number;
}

/** Everything that a member can send: well formed, malformed, and well formed with lies. */
export function hostileMessages(there: Surroundings): fc.Arbitrary<HostileMessage> {
  const text = fc.string({ maxLength: 12 });
  const nodeId = fc.oneof(
    { weight: 4, arbitrary: fc.constantFrom(...there.nodes, 'evil') },
    { weight: 1, arbitrary: text },
  );
  const network = fc.oneof(
    { weight: 4, arbitrary: fc.constantFrom(...there.networks) },
    { weight: 1, arbitrary: text },
  );
  // Sums with 2 ** 60 are more than a number can be exact about.
  const time = fc
    .tuple(fc.constantFrom(0, 1, there.now, Number.MAX_SAFE_INTEGER, 2 ** 60), fc.nat(100_000))
    .map(([base, more]) => base + more);
  const bytes = fc.uint8Array({ maxLength: 80 });
  const buffer = bytes.map((array) => Buffer.from(array));
  const row = fc.record({
    networkId: network,
    table: fc.constantFrom('endpoints', 'peers', 'endpoints', 'peers', 'other', ''),
    key: fc.oneof(fc.constantFrom(...there.keys), text),
    owner: nodeId,
    value: buffer,
    deleting: fc.boolean(),
    version: time,
  });
  const since = fc.record({ networkId: network, since: time });
  const networks = fc.array(since, { maxLength: 3 });
  const state = fc.record({
    nodeId,
    version: time,
    networks,
    blocked: fc.array(nodeId, { maxLength: 2 }),
  });
  const sealed: fc.Arbitrary<Sealed> = fc.oneof(
    fc.record({ type: fc.constant('row' as const), row, signed: fc.boolean() }),
    fc.record({ type: fc.constant('state' as const), state, signed: fc.boolean() }),
    fc.record(
      {
        type: fc.constant('replay' as const),
        nth: fc.nat(),
        change: fc.tuple(fc.nat(), fc.integer({ min: 1, max: 255 })),
      },
      { requiredKeys: ['type', 'nth'] },
    ),
    fc.record({ type: fc.constant('bytes' as const), bytes }),
  );
  const list = fc.array(sealed, { maxLength: 4 });
  const topic = fc.oneof(
    fc.constant('cluster'),
    network.map((id) => `net/${id}`),
  );
  const owners = fc.array(fc.record({ owner: nodeId, rows: fc.nat(5), hash: fc.nat() }), {
    maxLength: 3,
  });
  const to = fc.constantFrom(...there.nodes);
  return fc.oneof(
    fc.record({ type: fc.constant('rows' as const), topic, rows: list }),
    fc.record({
      type: fc.constant('cluster' as const),
      members: list,
      unreachable: fc.array(nodeId, { maxLength: 5 }),
    }),
    fc.record({
      type: fc.constant('probe' as const),
      to,
      probe: fc.record({ target: nodeId, challenge: buffer, hops: fc.nat(4) }),
    }),
    fc.record({
      type: fc.constant('sync' as const),
      to,
      request: fc.record({
        targets: fc.array(nodeId, { maxLength: 2 }),
        push: fc.boolean(),
        networks: fc.array(fc.record({ networkId: network, owners }), { maxLength: 3 }),
        leaving: fc.boolean(),
        ownOnly: fc.boolean(),
      }),
      members: list,
      rows: list,
    }),
    fc.record({ type: fc.constant('publish' as const), topic, bytes }),
    fc.record({
      type: fc.constant('request' as const),
      to,
      protocol: fc.constantFrom<RequestProtocol>('/swarm/probe/1', '/swarm/sync/1'),
      bytes,
    }),
  );
}

/** A member with a key of its own that says what it is told to, and remembers all that it hears. */
export class HostileNode {
  readonly #keyring = new Keyring(identityOf('evil'));
  readonly #transport: SimTransport;
  readonly #heard: Uint8Array[] = [];
  /** What it answers, one after the other; nothing sensible while it is empty. */
  answers: readonly HostileMessage[] = [];
  #answered = 0;

  private constructor(transport: SimTransport) {
    this.#transport = transport;
  }

  static async start(cluster: SimCluster, networks: readonly string[]): Promise<HostileNode> {
    const node = new HostileNode(cluster.network.transport('evil'));
    await node.#transport.start({
      message: (topic, _from, data) => node.#listen(topic, data),
      request: async (protocol) => node.#answer(protocol),
      connected: () => undefined,
      disconnected: () => undefined,
    });
    for (const topic of ['cluster', ...networks.map((id) => `net/${id}`)]) {
      node.#transport.subscribe(topic);
    }
    return node;
  }

  send(message: HostileMessage): void {
    if (message.type === 'rows' || message.type === 'cluster' || message.type === 'publish') {
      const topic = message.type === 'cluster' ? 'cluster' : message.topic;
      this.#transport.publish(topic, this.#encode(message));
      return;
    }
    const protocol = message.type === 'request' ? message.protocol : PROTOCOLS[message.type];
    const { signal } = new AbortController();
    this.#transport.request(message.to, protocol, this.#encode(message), signal).then(
      (answer) => protocol === '/swarm/sync/1' && this.#remember(SyncResponse.decode(answer)),
      () => undefined,
    );
  }

  /** Says again all that it ever heard, to everybody. */
  replay(networkId: string): void {
    const all = this.#heard.map((_, nth) => ({ type: 'replay' as const, nth }));
    this.send({ type: 'cluster', members: all, unreachable: [] });
    this.send({ type: 'rows', topic: `net/${networkId}`, rows: all });
  }

  /** A row that a node could write, signed by this one, whoever is said to be the owner. */
  write(row: Partial<GossipRow> & Pick<GossipRow, 'networkId' | 'key'>): void {
    const whole = { table: 'endpoints', owner: 'evil', deleting: false, version: 1 };
    const item = { ...whole, value: Buffer.from('evil'), ...row };
    const rows = [{ type: 'row', row: item, signed: true }] as const;
    this.send({ type: 'rows', topic: `net/${row.networkId}`, rows });
  }

  #encode(message: HostileMessage): Uint8Array {
    if (message.type === 'publish' || message.type === 'request') return message.bytes;
    if (message.type === 'probe') return Probe.encode(message.probe).finish();
    const seal = (list: readonly Sealed[]) => list.map((item) => this.#seal(item));
    if (message.type === 'rows') return GossipRows.encode({ rows: seal(message.rows) }).finish();
    const members = seal(message.members);
    if (message.type === 'cluster') {
      return ClusterGossip.encode({ members, unreachable: message.unreachable }).finish();
    }
    const request = { ...message.request, members, rows: seal(message.rows) };
    return SyncRequest.encode({ ...SyncRequest.create(), ...request }).finish();
  }

  #seal(item: Sealed): Buffer {
    if (item.type === 'bytes') return Buffer.from(item.bytes);
    if (item.type === 'replay') {
      const copy = Buffer.from(this.#heard[item.nth % this.#heard.length] ?? []);
      const [at, bits] = item.change ?? [0, 0];
      if (copy.length > 0) copy[at % copy.length] = (copy[at % copy.length] ?? 0) ^ bits;
      return copy;
    }
    const isRow = item.type === 'row';
    const content = isRow
      ? GossipRow.encode(item.row).finish()
      : MemberState.encode(item.state).finish();
    if (item.signed) return this.#keyring.seal(isRow ? 'row' : 'member', content);
    return Buffer.concat([Buffer.alloc(64, 1), content]);
  }

  #answer(protocol: RequestProtocol): Uint8Array {
    const message = this.answers[this.#answered++ % this.answers.length];
    // Half of the time it seems to be alive.
    if (!message || this.#answered % 2 === 0)
      return ProbeAck.encode({ proof: Buffer.alloc(0), canRelay: true }).finish();
    if (protocol === '/swarm/probe/1' || message.type !== 'sync') return this.#encode(message);
    const { networks } = message.request;
    const rows = message.rows.map((item) => this.#seal(item));
    const members = message.members.map((item) => this.#seal(item));
    return SyncResponse.encode({ members, rows, networks, more: message.request.leaving }).finish();
  }

  #listen(topic: string, data: Uint8Array): void {
    if (topic === 'cluster') this.#remember({ ...ClusterGossip.decode(data), rows: [] });
    else this.#remember({ ...GossipRows.decode(data), members: [] });
  }

  #remember({ members, rows }: Pick<SyncResponse, 'members' | 'rows'>): void {
    if (this.#heard.length < 10_000) this.#heard.push(...members, ...rows);
  }
}
