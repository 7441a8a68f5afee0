/**
 * Writes a second with three managers by clients that each wait for an answer before the next write,
 * at the leader and at a follower: `POST /configs/create` at the managers' sockets. With ETCD=<path of
 * the program>, three members of etcd are measured in the same run, by `Put` of as many bytes.
 * Arguments: [rounds] [seconds per measurement]
 */
import type { Round } from './support/alternate.ts';
import { compare, type Reference } from './support/compare.ts';
import { EtcdCluster, noEtcd, put } from './support/etcd.ts';
import { type Figure, quantile } from './support/report.ts';
import type { SwarmUnderTest } from './support/swarm.ts';

type Write = () => Promise<unknown>;
type Role = 'leader' | 'follower';

interface Load {
  readonly role: Role;
  readonly clients: number;
  readonly target?: string;
}

const ROUNDS = Number(process.argv[2] ?? 5);
const SECONDS = Number(process.argv[3] ?? 1.5);
const VALUE = Buffer.alloc(256, 'a');
const LOADS: readonly Load[] = [
  { role: 'leader', clients: 1 },
  { role: 'follower', clients: 1, target: '≥ 0.8 × Docker' },
  { role: 'leader', clients: 32, target: '> Docker' },
  { role: 'leader', clients: 128, target: '> Docker' },
  { role: 'follower', clients: 128 },
];

let names = 0;

if (noEtcd) console.log(noEtcd);
await compare({
  title: 'Writes by the API, 3 managers',
  managers: 3,
  rounds: ROUNDS,
  prepare: (swarm) => prepare(apiWriters(swarm)),
  references: noEtcd ? [] : [upEtcd],
});

function apiWriters({ api, managers }: SwarmUnderTest): Record<Role, Write> {
  const [leader = '', follower = ''] = managers;
  const writer = (host: string) => () => {
    const body = { Name: `config-${++names}`, Data: VALUE.toString('base64') };
    return api(host).call('POST', '/configs/create', body);
  };
  return { leader: writer(leader), follower: writer(follower) };
}

async function upEtcd(): Promise<Reference> {
  const cluster = await EtcdCluster.up();
  const writer = (role: Role) => () => put(cluster[role], `config-${++names}`, VALUE);
  const round = await prepare({ leader: writer('leader'), follower: writer('follower') });
  return { name: 'etcd', round, down: () => cluster.down() };
}

async function prepare(writers: Record<Role, Write>): Promise<Round> {
  for (const write of Object.values(writers)) await writesPerSecond(write, 32); // Compiles the code.
  return async () => {
    const figures: Figure[] = [];
    for (const { role, clients, target } of LOADS) {
      const { rate, latencies } = await writesPerSecond(writers[role], clients);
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
  write: Write,
  clients: number,
): Promise<{ rate: number; latencies: number[] }> {
  const latencies: number[] = [];
  const start = performance.now();
  const end = start + SECONDS * 1000;
  const client = async () => {
    for (let now = start; now < end; ) {
      await write();
      const done = performance.now();
      latencies.push(done - now);
      now = done;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return { rate: latencies.length / ((performance.now() - start) / 1000), latencies };
}
