import { gunzipSync } from 'node:zlib';
import { buildBusyboxImage } from '../../support/lab/busybox-image.ts';
import { fetchDocker } from './docker-engine.ts';
import { inUrl, LAB_NAME, Lab } from './lab.ts';
import { swarmIn } from './lab-swarm.ts';
import type { SwarmUnderTest } from './swarm.ts';

const IMAGE = 'bench:latest';

/** A Docker Swarm in a lab of `cluster.sh` like ours. */
export async function upPeer(
  managers: number,
  workers: number,
  registry = false,
): Promise<SwarmUnderTest> {
  const { cli, daemon } = await fetchDocker();
  const lab = await Lab.up({
    name: `${LAB_NAME}-docker`,
    managers,
    workers,
    daemon,
    swarm: false,
    registry,
  });
  const swarm = swarmIn(lab, { name: 'Docker Swarm', isDocker: true, cli: [cli], image: IMAGE });
  try {
    await initAndJoin(lab, cli);
    await importImage(swarm);
    return swarm;
  } catch (error) {
    await swarm.down();
    throw error;
  }
}

async function initAndJoin(lab: Lab, cli: string): Promise<void> {
  const dockerSwarm = (host: string, ...args: string[]) => lab.exec(host, cli, 'swarm', ...args);
  const leader = lab.address(lab.manager);
  await dockerSwarm(lab.manager, 'init', '--advertise-addr', leader);
  for (const host of lab.hosts.slice(1)) {
    const role = host.startsWith('manager') ? 'manager' : 'worker';
    const token = await dockerSwarm(lab.manager, 'join-token', '--quiet', role);
    await dockerSwarm(host, 'join', '--token', token, `${inUrl(leader)}:2377`);
  }
}

async function importImage({ api, hosts }: SwarmUnderTest): Promise<void> {
  const { layer } = await buildBusyboxImage({ cmd: ['sh'] });
  const [repo, tag] = IMAGE.split(':');
  const path = `/images/create?fromSrc=-&repo=${repo}&tag=${tag}`;
  await Promise.all(hosts.map((host) => api(host).call('POST', path, gunzipSync(layer))));
}
