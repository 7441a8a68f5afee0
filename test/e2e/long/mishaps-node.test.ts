// @covers swarmd/machine worker/agent/reports worker/runtime/containerd

// Mishaps of a node's disk and of the path between nodes. They affect every service, so they run one at a time.
import assert from 'node:assert/strict';
import { onEnd } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import { converges, image } from '../lab.ts';
import type { Subject } from '../mishaps/subject.ts';
import { assertExit, type Mishap, mishapSuite } from '../mishaps/suite.ts';

const [MANAGER, WORKER] = ['manager', 'worker-1'] as const;
const STATE = '/var/lib/swarm';
/** Takes every freed block at once. */
const APPEND = (file: string): string => `while :; do cat /dev/zero >>${file}; done 2>/dev/null`;
/** Still `ok` to the client, in many full-size packets. */
const LARGE_PAGE = `-e 'BEFORE=printf "%50000s" "" >>/index.html'`;
const on = (host: string): string => `--constraint node.hostname==${host}`;
/** Two rounds of probes above the lowered MTU. */
const HEAL_TIMEOUT_MS = 300_000;

async function startHog(web: Subject, flags: string, script: string): Promise<void> {
  const service = `--name hog --stop-grace-period 1s ${flags} ${image('busybox')}`;
  assertExit(await web.swarmctl(`service create -d ${service} sh -c '${script}'`));
  onEnd(web.t, () => web.swarmctl('service rm hog'));
}

/** Waits until `why` names the cause for the swarm, the node and the service, and `info` warns of it. */
function isNamed(web: Subject, host: string, cause: RegExp): Promise<void> {
  return converges(async () => {
    for (const line of ['why', `why ${host}`, `why ${web.name}`, 'info']) {
      const { stdout, stderr } = await web.swarmctl(line);
      assert.match(stdout + stderr, cause, line);
    }
    assert.match((await web.lab.trySwarmctl(host, 'info')).stderr, cause);
    assert.equal((await web.swarmctl('why')).code, 1);
  });
}

function hasRecovered(web: Subject): Promise<void> {
  return converges(async () => {
    assert.doesNotMatch((await web.swarmctl('why')).stdout, /disk|file system/);
  });
}

/** The worker silently drops the manager's packets over `mtu` bytes, and with `both` its own too. */
async function blackHole(web: Subject, mtu: number, { both }: { both: boolean }): Promise<void> {
  const [peer, limit] = [web.lab.address(MANAGER), `meta length > ${mtu} drop`];
  // Otherwise veth carries segments of 64 KiB, which no wire does.
  for (const host of web.lab.hosts) await web.sh(host, 'ip link set eth0 gso_max_segs 1');
  const chain = (name: string, hook: string, match: string): string =>
    `chain ${name} { type filter hook ${hook} priority -500; ip ${match} ${peer} ${limit}; };`;
  const chains = [
    chain('rx', 'prerouting', 'saddr'),
    both ? chain('tx', 'postrouting', 'daddr') : '',
  ];
  await web.sh(WORKER, `nft 'table ip hole { ${chains.join(' ')} }'`);
  onEnd(web.t, () => web.lab.tryExec(WORKER, 'nft', 'delete table ip hole'));
}

const repairPath = (web: Subject): Promise<string> => web.sh(WORKER, 'nft delete table ip hole');
const routesOf = (web: Subject, host: string): Promise<string> => web.sh(host, 'ip route');

const MISHAPS: readonly Mishap[] = [
  {
    title: 'a task fills the disk of the only manager',
    given: on(MANAGER),
    async apply(web) {
      await startHog(web, on(MANAGER), APPEND('/hog'));
      await isNamed(web, MANAGER, /state directory is full/);
      // The log's last block may take a few more writes.
      await converges(async () => {
        const update = await web.swarmctl(
          `service update -d --label-add n=${Date.now()} ${web.name}`,
        );
        assertExit(update, { fails: /disk is full, so it accepts only removals/ });
      });
    },
    outage: 'none',
    why: {
      cause: /only removals are accepted/,
      advice: /Remove or scale down the service/,
      async follow(web) {
        assertExit(await web.swarmctl('service rm hog'));
        await hasRecovered(web);
        return web.update('--label-add recovered=true');
      },
    },
  },
  {
    title: "a task fills a volume on a worker's disk",
    given: on(WORKER),
    async apply(web) {
      await startHog(web, `${on(WORKER)} --mount src=junk,dst=/junk`, APPEND('/junk/hog'));
      await isNamed(web, WORKER, /state directory is full/);
    },
    outage: 'none',
    why: {
      ref: WORKER,
      cause: /is full/,
      advice: /remove volumes/,
      async follow(web) {
        assertExit(await web.swarmctl('service rm hog'));
        await converges(() => web.lab.swarmctl(WORKER, 'volume', 'rm', 'junk'));
        await hasRecovered(web);
      },
    },
  },
  {
    title: 'a task uses up the inodes of the only manager',
    given: on(MANAGER),
    async apply(web) {
      const used = await web.sh(MANAGER, `df --output=iused ${STATE} | tail -1`);
      await web.sh(MANAGER, `mount -o remount,nr_inodes=${Number(used) + 2_000} ${STATE}`);
      await startHog(web, on(MANAGER), 'while :; do true >/f$((n+=1)) || sleep 0.1; done 2>&-');
      await isNamed(web, MANAGER, /no free inodes/);
    },
    outage: 'none',
    why: {
      cause: /no free inodes/,
      advice: /Remove the service/,
      async follow(web) {
        assertExit(await web.swarmctl('service rm hog'));
        await hasRecovered(web);
      },
    },
  },
  {
    title: 'a path starts to drop packets over 1,000 bytes, in one direction',
    given: `${on(MANAGER)} ${LARGE_PAGE}`,
    entryHosts: [MANAGER],
    apply: (web) => blackHole(web, 1_000, { both: false }),
    outage: 'none',
    why: {
      cause: /packets over (99\d|1000) bytes to or from/,
      advice: /Repair the MTU/,
      async follow(web) {
        await repairPath(web);
        await converges(async () => assertExit(await web.swarmctl('why')));
      },
    },
  },
  {
    title: 'a path starts to drop packets over 1,350 bytes, and heals',
    given: `${on(WORKER)} ${LARGE_PAGE}`,
    async apply(web) {
      await blackHole(web, 1_350, { both: true });
      const start = performance.now();
      for (const host of web.lab.hosts)
        await converges(async () => assert.match(await routesOf(web, host), /mtu 13[34]\d/));
      web.t.diagnostic(`adapted after ${Math.round((performance.now() - start) / 1000)} s`);
      await web.agreeOn(true);
      // The agent's session on 2377 carries a task that is larger than a packet.
      assertExit(await web.update(`--env-add LARGE=${'x'.repeat(5_000)}`));
      assertExit(await web.swarmctl('why'));
      await repairPath(web);
      for (const host of web.lab.hosts) {
        const isLifted = async (): Promise<void> =>
          assert.doesNotMatch(await routesOf(web, host), /mtu/);
        await eventually(isLifted, HEAL_TIMEOUT_MS);
      }
    },
    outage: 'transient',
  },
];

mishapSuite(MISHAPS, { workers: 1, disk: '96m' });
