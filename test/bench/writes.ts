/**
 * Writes a second with three managers by clients that each wait for an answer before the next write,
 * at the leader and at a follower: `POST /configs/create` at the managers' sockets. Three
 * members of etcd are measured in the same run, by `Put` of as many bytes.
 * Arguments: [rounds] [seconds per measurement]
 */
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import type { Round } from './support/alternate.ts';
import { compare, type Reference } from './support/compare.ts';
import { ConfigWriter } from './support/config-writer.ts';
import { EtcdCluster, put } from './support/etcd.ts';
import { type Figure, quantile } from './support/report.ts';
import type { SwarmUnderTest } from './support/swarm.ts';

type Write = () => Promise<unknown>;
type Role = 'leader' | 'follower';

interface Writers extends Readonly<Record<Role, Write>> {
  /** A measurement ends early after this many writes. */
  readonly maxWrites: number;
  /** Runs before each measurement, untimed. */
  readonly prune?: () => Promise<void>;
}

interface Load {
  readonly role: Role;
  readonly clients: number;
  readonly target?: string;
}

const ROUNDS = Number(process.argv[2] ?? 5);
const SECONDS = Number(process.argv[3] ?? 1.5);
const VALUE = Buffer.alloc(256, 'a');
const LOADS: readonly Load[] = [
  { role: 'leader', clients: 1, target: '> Docker' },
  { role: 'follower', clients: 1, target: '> Docker' },
  { role: 'leader', clients: 32, target: '> Docker' },
  { role: 'leader', clients: 128, target: '> Docker' },
  { role: 'follower', clients: 128 },
];

await compare({
  title: 'Writes by the API, 3 managers',
  managers: 3,
  rounds: ROUNDS,
  prepare: (swarm) => prepare(apiWriters(swarm)),
  references: [upEtcd],
});

function apiWriters({ api, managers }: SwarmUnderTest): Writers {
  const [leader = '', follower = ''] = managers;
  const configs = new ConfigWriter(CLUSTER_LIMITS.files.max);
  return {
    leader: () => configs.create(api(leader), VALUE),
    follower: () => configs.create(api(follower), VALUE),
    maxWrites: configs.burst,
    prune: () => configs.prune(api(leader)),
  };
}

async function upEtcd(): Promise<Reference> {
  const cluster = await EtcdCluster.up();
  let names = 0;
  const writer = (role: Role) => () => put(cluster[role], `config-${++names}`, VALUE);
  const round = await prepare({
    leader: writer('leader'),
    follower: writer('follower'),
    maxWrites: Infinity,
  });
  return { name: 'etcd', round, down: () => cluster.down() };
}

async function prepare(writers: Writers): Promise<Round> {
  for (const role of ['leader', 'follower'] as const) await writesPerSecond(writers, role, 32); // Compiles the code.
  return async () => {
    const figures: Figure[] = [];
    for (const { role, clients, target } of LOADS) {
      const { rate, latencies } = await writesPerSecond(writers, role, clients);
      const what = `${role}, ${clients === 1 ? '1 client' : `${clients} clients`}`;
      figures.push(
        { what, unit: 'writes/s', samples: [rate], better: 'higher', target },
        { what: `${what}, p99`, unit: 'ms', samples: [quantile(latencies, 0.99)], better: 'lower' },
      );
    }
    return figures;
  };
}

async function writesPerSecond(
  writers: Writers,
  role: Role,
  clients: number,
): Promise<{ rate: number; latencies: number[] }> {
  await writers.prune?.();
  let remaining = writers.maxWrites;
  const latencies: number[] = [];
  const start = performance.now();
  const end = start + SECONDS * 1000;
  const client = async () => {
    for (let now = start; now < end && remaining > 0; ) {
      remaining--;
      await writers[role]();
      const done = performance.now();
      latencies.push(done - now);
      now = done;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return { rate: latencies.length / ((performance.now() - start) / 1000), latencies };
}
