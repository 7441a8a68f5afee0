// Mishaps of hosts, networks and the registry. They affect every service, so they run one at a time.
import assert from 'node:assert/strict';
import { onEnd } from '../../support/cleanup.ts';
import { converges, image } from '../lab.ts';
import { changeAddress, cloneHost, joinArguments, setBootAddress } from '../machine-changes.ts';
import type { Subject } from '../mishaps/subject.ts';
import { assertExit, type Mishap, mishapSuite } from '../mishaps/suite.ts';

const [MANAGER, WORKER, CLONE] = ['manager', 'worker-1', 'worker-2'] as const;
const ON_WORKER = `--constraint node.hostname==${WORKER}`;
const EVERYWHERE = '--mode global';
const VXLAN_RULE = 'INPUT -p udp --dport 4789 -j DROP';
/** Replaces the page with one that is `ok` only if a lookup of the service's name succeeds. */
const LOOKUP_PAGE = String.raw`rm /index.html; mkdir /cgi-bin; printf "#!/bin/sh\necho \r\nnslookup -type=a self. >/dev/null && echo ok" >/cgi-bin/index.cgi; chmod +x /cgi-bin/*`;

async function onClient({ lab }: Subject, line: string): Promise<void> {
  assertExit(await lab.client(...line.split(' ')));
}

function routedClient(address: string): Mishap {
  return {
    title: `a routed client has the address ${address}`,
    async apply(web) {
      await onClient(web, `ip addr add ${address}/32 dev lo`);
      web.prober.sendFrom(address);
    },
    outage: 'none',
  };
}

async function reboot(
  { lab, page }: Subject,
  host: string,
  whileOff: () => Promise<unknown>,
): Promise<void> {
  await lab.verb('poweroff', host);
  await whileOff();
  await lab.verb('restart', host);
  if (host === MANAGER) await converges(() => page.open(lab));
}

const MISHAPS: readonly Mishap[] = [
  {
    title: 'the registry is unreachable during a redeploy',
    async apply(web) {
      const rule = 'INPUT -p tcp --dport 5000 -j REJECT';
      await onClient(web, `iptables -I ${rule}`);
      onEnd(web.t, () => onClient(web, `iptables -D ${rule}`));
      return web.update(`--image ${image('busybox')}`);
    },
    outage: 'none',
  },
  ...['10.0.0.200', '10.255.0.200', '172.18.0.9'].map(routedClient),
  {
    title: 'a daemon is killed, and every request needs a DNS lookup',
    async given(web) {
      await web.swarmctl('network create -d overlay app');
      // The manager's task: without a leader, nothing replaces it however long the restart takes.
      return web.create(
        `--constraint node.role==manager --network name=app,alias=self -e 'BEFORE=${LOOKUP_PAGE}'`,
      );
    },
    async apply({ lab, page, prober }) {
      await lab.verb('kill', MANAGER);
      await prober.succeeds();
      await lab.verb('restart', MANAGER);
      await converges(() => page.open(lab));
    },
    outage: 'none',
  },
  {
    title: 'a prune removes all that is unused',
    given: EVERYWHERE,
    apply: ({ lab }) => lab.docker(WORKER, ['system', 'prune', '-af', '--volumes']),
    outage: 'none',
  },
  {
    title: 'a firewall reload flushes all rules',
    given: EVERYWHERE,
    apply: (web) => web.sh(WORKER, 'nft flush ruleset'),
    outage: 'transient',
  },
  {
    title: 'a hardening script turns forwarding off',
    given: EVERYWHERE,
    apply: (web) => web.sh(WORKER, 'echo 0 >/proc/sys/net/ipv4/ip_forward'),
    outage: 'transient',
  },
  {
    title: 'a firewall drops VXLAN',
    given: ON_WORKER,
    apply: (web) => web.sh(WORKER, `iptables -I ${VXLAN_RULE}`),
    outage: 'lasting',
    why: {
      cause: /overlay/,
      advice: /Allow 4789\/udp/,
      follow: (web) => web.sh(WORKER, `iptables -D ${VXLAN_RULE}`),
    },
  },
  {
    title: 'the node with the data is drained',
    given: `${ON_WORKER} --mount src=data,dst=/data`,
    apply: (web) => web.swarmctl(`node update --availability drain ${WORKER}`),
    outage: 'lasting',
    why: {
      cause: /volume data is on worker-1, which is drained/,
      advice: /activ/i,
      follow: (web) => web.swarmctl(`node update --availability active ${WORKER}`),
    },
  },
  {
    title: 'the node with the data is off for a while',
    given: `${ON_WORKER} --mount src=rows,dst=/data`,
    entryHosts: [MANAGER],
    apply: ({ lab }) => lab.verb('poweroff', WORKER),
    outage: 'lasting',
    why: {
      cause: /volume rows is on worker-1, which is down/,
      advice: /^Start the node\.(?!.*volume release)/,
      follow: ({ lab }) => lab.verb('restart', WORKER),
    },
  },
  {
    title: 'the only eligible node loses power',
    given: ON_WORKER,
    entryHosts: [MANAGER],
    apply: ({ lab }) => lab.verb('poweroff', WORKER),
    outage: 'lasting',
    why: {
      cause: /worker-1.*down/,
      advice: /Bring back/,
      follow: ({ lab }) => lab.verb('restart', WORKER),
    },
  },
  {
    title: 'tasks that run nowhere fill a network, and a task crashes',
    async given(web) {
      await web.swarmctl('network create -d overlay --subnet 10.9.0.0/28 small');
      return web.create(`${ON_WORKER} --network small`);
    },
    async apply(web) {
      const flags = '--name hog --replicas 20 --constraint node.labels.x==y --network small';
      assertExit(await web.swarmctl(`service create -d ${flags} ${image('whoami')}`));
      onEnd(web.t, () => web.swarmctl('service rm hog'));
      await converges(async () => assert.equal((await web.swarmctl('why hog')).code, 1));
      await web.onContainer(WORKER, 'kill');
    },
    outage: 'transient',
  },
  {
    title: 'a running worker gets a new address',
    given: EVERYWHERE,
    apply: ({ lab }) => changeAddress(lab, WORKER, 112),
    outage: 'transient',
  },
  {
    title: 'the only manager boots with a new address',
    given: ON_WORKER,
    apply: (web) => reboot(web, MANAGER, () => setBootAddress(web.lab, MANAGER, 111)),
    outage: 'transient',
  },
  {
    title: 'a worker is cloned',
    given: ON_WORKER,
    apply: ({ lab }) => cloneHost(lab, WORKER),
    outage: 'none',
    why: {
      ref: WORKER,
      cause: /192\.168\.77\.\d+ .*192\.168\.77\.\d+/,
      advice: /leave --force.*join-token worker/,
      async follow({ lab }) {
        await lab.swarmctl(CLONE, 'leave', '--force');
        await lab.swarmctl(CLONE, ...(await joinArguments(lab)));
        await lab.swarmctl(CLONE, 'leave');
      },
    },
  },
  {
    title: 'the clocks were two hours fast at init, and are right after a reboot',
    given: EVERYWHERE,
    async apply(web) {
      await web.lab.verb('clock', WORKER, '-7200');
      await reboot(web, MANAGER, () => web.lab.verb('clock', MANAGER, '-7200'));
    },
    outage: 'transient',
  },
];

mishapSuite(MISHAPS, { workers: 1, clocks: true });
