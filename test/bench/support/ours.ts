import { Api } from './api.ts';
import { image, LAB_NAME, Lab } from './lab.ts';
import { findProcess } from './processes.ts';
import { type Build, OURS, swarmctlOf } from './programs.ts';
import type { SwarmUnderTest } from './swarm.ts';

/** A swarm of a build's daemons, in a lab of `cluster.sh`. */
export async function upOurs(
  build: Build,
  managers: number,
  workers: number,
): Promise<SwarmUnderTest> {
  const name = build === OURS ? LAB_NAME : `${LAB_NAME}-${build.name}`;
  const lab = await Lab.up({
    managers,
    workers,
    name,
    ...(build.package && { package: build.package }),
  });
  const apis = new Map<string, Api>();
  const api = (host: string) => {
    const known = apis.get(host) ?? new Api(lab.socket(host).replace('unix://', ''));
    apis.set(host, known);
    return known;
  };
  return {
    name: build.name,
    isDocker: false,
    cli: swarmctlOf(build),
    hosts: lab.hosts,
    managers: lab.hosts.slice(0, managers),
    image: image('busybox'),
    api,
    daemonPid: (host) => daemonPid(host, name),
    address: (host) => lab.address(host),
    hostname: (host) => host,
    outside: `${name}-lab-net`,
    netns: (host) => `${name}-lab-${host}`,
    restart: async (host) => void (await lab.verb('restart', host)),
    unplug: async (host) => void (await lab.verb('partition', host)),
    plug: async (host) => void (await lab.verb('heal', host)),
    down: async () => {
      for (const each of apis.values()) each.close();
      await lab.down();
    },
  };
}

/** The process of a host's daemon. */
export function daemonPid(host: string, lab = LAB_NAME): number {
  const cgroup = `/${lab}-lab/${host}`;
  return findProcess(`swarmd on ${host}`, ([program = '', ...args]) => {
    return program.endsWith('node') && args.includes(cgroup) && args.includes('--state-dir');
  });
}
