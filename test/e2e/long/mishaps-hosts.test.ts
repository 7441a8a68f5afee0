// @covers swarmd/membership manager/nodes/dispatcher manager/access/ca manager/data/records

// Mishaps of whole hosts. They affect every service, so they run one at a time.
import { converges } from '../lab.ts';
import { changeAddress, cloneHost, joinArguments, setBootAddress } from '../machine-changes.ts';
import type { Subject } from '../mishaps/subject.ts';
import { type Mishap, mishapSuite } from '../mishaps/suite.ts';

const [MANAGER, WORKER, CLONE] = ['manager', 'worker-1', 'worker-2'] as const;
const ON_WORKER = `--constraint node.hostname==${WORKER}`;
const EVERYWHERE = '--mode global';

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
