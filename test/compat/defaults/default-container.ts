import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { Api } from '../../bench/support/api.ts';
import { findProcess } from '../../bench/support/processes.ts';
import type { SwarmUnderTest } from '../../bench/support/swarm.ts';
import { eventually } from '../../support/eventually.ts';
import { buildBusyboxImage } from '../../support/lab/busybox-image.ts';
import type { Instruction } from './bpf.ts';
import type { Fact } from './compare.ts';
import { installedFilters } from './installed-filter.ts';
import { ANSWERS, answersToFacts, PORT, probeCommand } from './probe.ts';
import { processFacts } from './process-facts.ts';
import { Surroundings } from './surroundings.ts';

const IMAGE = 'defaults-probe';

export interface Findings {
  readonly facts: readonly Fact[];
  readonly filter: readonly Instruction[];
}

/** Starts a container that nothing special is asked for, and finds out what it may do. */
export async function examine(swarm: SwarmUnderTest, securityOpt: string[]): Promise<Findings> {
  const host = swarm.hosts[0] as string;
  const api = swarm.api(host);
  await importImage(api);
  const surroundings = new Surroundings(swarm);
  try {
    await surroundings.open();
    await api.call('POST', '/networks/create', { Name: 'elsewhere', Driver: 'bridge' });
    const neighbour = await start(api, { Cmd: probeCommand({}, '1000001') });
    const stranger = await start(api, {
      Cmd: probeCommand({}, '1000002'),
      HostConfig: { NetworkMode: 'elsewhere' },
    });
    const targets = {
      ...(await surroundings.targets(neighbour.gateway)),
      'a container of its network': `${neighbour.address} ${PORT}`,
      'a container of another network': `${stranger.address} ${PORT}`,
    };
    const marker = `${2_000_000 + process.pid}`;
    const HostConfig = securityOpt.length > 0 ? { SecurityOpt: securityOpt } : {};
    const { address } = await start(api, { Cmd: probeCommand(targets, marker), HostConfig });
    const pid = await eventually(() => {
      return findProcess(
        'the probe',
        ([name, argument]) => name === 'sleep' && argument === marker,
      );
    });
    const answers = readFileSync(`/proc/${pid}/root${ANSWERS}`, 'utf8');
    const facts = [
      ...processFacts(pid, swarm.daemonPid(host)),
      ...answersToFacts(answers),
      await surroundings.intrusion(address),
    ];
    return { facts, filter: installedFilters(pid)[0] ?? [] };
  } finally {
    await surroundings.close();
  }
}

async function importImage(api: Api): Promise<void> {
  const { layer } = await buildBusyboxImage({ cmd: ['sh'] });
  const answer = await api.send('POST', `/images/create?fromSrc=-&repo=${IMAGE}&tag=latest`, {
    body: gunzipSync(layer),
  });
  if (answer.status !== 200) throw new Error(`import: ${answer.status} ${answer.body}`);
}

interface Inspected {
  readonly NetworkSettings: {
    readonly Networks: Record<string, { readonly IPAddress: string; readonly Gateway: string }>;
  };
}

async function start(api: Api, body: object): Promise<{ address: string; gateway: string }> {
  const { Id } = await api.call<{ Id: string }>('POST', '/containers/create', {
    Image: IMAGE,
    ...body,
  });
  await api.call('POST', `/containers/${Id}/start`);
  const { NetworkSettings } = await api.call<Inspected>('GET', `/containers/${Id}/json`);
  const [endpoint] = Object.values(NetworkSettings.Networks);
  return { address: endpoint?.IPAddress ?? '', gateway: endpoint?.Gateway ?? '' };
}
