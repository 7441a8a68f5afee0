import { Api } from '../../bench/support/api.ts';
import type { Lab } from '../../e2e/lab.ts';
import type { RecordingClient } from './client.ts';
import { fieldEntries } from './entries.ts';
import { waitFor } from './workload.ts';

const WORKER = 'worker-1';

interface PeerCall {
  readonly method: string;
  readonly url: string;
  readonly headers: readonly string[];
  readonly body: string;
}

/** The requests behind `top`, `network doctor` and `network trace`. */
export async function diagnoseHealthy(cluster: RecordingClient): Promise<void> {
  await cluster.send('GET /cluster/usage');
  await cluster.send('GET /cluster/network?network=app');
  const tasks = await cluster.api.call<{ ID: string; Slot: number }[]>('GET', '/tasks');
  const slots = new Set(tasks.map(({ Slot }) => Slot).filter(Boolean));
  await Promise.all([
    ...Array.from(slots, (slot) => cluster.send(`GET /cluster/trace?from=web.${slot}&to=web:80`)),
    cluster.send(`GET /cluster/trace?from=outside&to=${WORKER}:8080`),
  ]);
  await cluster.send('GET /cluster/trace?from=box&to=web:81');
}

/** The worker misses its heartbeats from now on, and still answers on the gossip port. */
export async function blockHeartbeats(lab: Lab): Promise<void> {
  const hook = 'type filter hook output priority 0';
  const rule = 'tcp dport 2377 reject with tcp reset';
  await lab.exec(WORKER, 'nft', `table inet fault { chain output { ${hook}; ${rule}; }; }`);
}

/**
 * After `blockHeartbeats`: many fields appear only with faults. Kills the worker's daemon, and
 * resolves with the entries of all calls that it had received from the manager.
 */
export async function diagnoseFaults(lab: Lab, cluster: RecordingClient): Promise<string[]> {
  await waitFor(cluster.api, `/nodes/${WORKER}`, /"State":"down"/);
  await cluster.send('GET /cluster/network');
  const worker = new Api(lab.file(WORKER, 'run/swarm/swarmd.sock'));
  const calls = await worker.call<PeerCall[]>('GET', '/_observed/peer-calls');
  worker.close();

  await lab.verb('kill', WORKER);
  await cluster.send('GET /cluster/network');
  await cluster.send('GET /cluster/usage');
  return calls.flatMap(peerEntries);
}

/** Nodes of two releases call each other during a rolling upgrade. */
function peerEntries({ method, url, headers, body }: PeerCall): string[] {
  const { pathname, searchParams } = new URL(url, 'http://node');
  const own = headers.filter((name) => name.startsWith('x-')).map((name) => `peer header ${name}`);
  if (!pathname.startsWith('/cluster/')) return own;
  const call = ['peer', method, pathname, ...searchParams.getAll('method')].join(' ');
  return [
    ...own,
    call,
    ...Array.from(searchParams.keys(), (key) => `${call} ?${key}`),
    ...fieldEntries(`${call} args`, JSON.parse(searchParams.get('args') ?? '[]')),
    ...fieldEntries(call, JSON.parse(body || '{}')),
  ];
}
