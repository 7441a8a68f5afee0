import type { Api } from './api.ts';
import { LAB_NAME, type Lab } from './lab.ts';
import { findProcess } from './processes.ts';
import type { SwarmUnderTest } from './swarm.ts';

type Product = Pick<SwarmUnderTest, 'name' | 'isDocker' | 'cli' | 'image'>;

/** The benches' view of a lab, whose hosts run either swarmd or dockerd. */
export function swarmIn(lab: Lab, product: Product): SwarmUnderTest {
  const apis = lab.apis();
  return {
    ...product,
    hosts: lab.hosts,
    managers: lab.hosts.filter((host) => host.startsWith('manager')),
    api: (host) => apis.get(host) as Api,
    daemonPid: (host) => daemonPid(host, lab.name),
    address: (host) => lab.address(host),
    outside: `${lab.name}-lab-net`,
    netns: (host) => `${lab.name}-lab-${host}`,
    restart: async (host) => void (await lab.verb('restart', host)),
    unplug: async (host) => void (await lab.verb('partition', host)),
    plug: async (host) => void (await lab.verb('heal', host)),
    down: async () => {
      for (const api of apis.values()) api.close();
      await lab.down();
    },
  };
}

/** The process of a host's daemon. */
export function daemonPid(host: string, lab = LAB_NAME): number {
  const cgroup = `/${lab}-lab/${host}`;
  return findProcess(`the daemon of ${host}`, ([program = '', ...args]) => {
    return /(node|dockerd)$/.test(program) && args[args.indexOf('--cgroup-parent') + 1] === cgroup;
  });
}
