// @covers netdriver/drift netdriver/reconcile netdriver/resolver netdriver/bridge
// @covers manager/workloads/allocator

// Mishaps of networks, firewalls and the registry. They affect every service, so they run one at a time.
import assert from 'node:assert/strict';
import { onEnd } from '../../support/cleanup.ts';
import { converges, image } from '../lab.ts';
import type { Subject } from '../mishaps/subject.ts';
import { assertExit, type Mishap, mishapSuite } from '../mishaps/suite.ts';

const [MANAGER, WORKER] = ['manager', 'worker-1'] as const;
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
];

mishapSuite(MISHAPS, { workers: 1 });
