// @covers manager/workloads/orchestrator manager/workloads/scheduler worker/agent/tasks
// @covers worker/engine/state

// Mistakes in a first deploy, and faults of a running service. Each has its own service, so several run at once.
import { image } from '../lab.ts';
import { assertExit, type Mishap, mishapSuite } from '../mishaps/suite.ts';

const WORKER = 'worker-1';
const ON_WORKER = `--constraint node.hostname==${WORKER}`;

const MISHAPS: readonly Mishap[] = [
  {
    title: 'a server that has worked is told to quit',
    given: `${ON_WORKER} -e 'BEFORE=httpd -p 80 -h /; until [ -e /quit ]; do sleep 0.2; done; exit'`,
    apply: (web) => web.onContainer(WORKER, 'exec', 'touch /quit || true'),
    outage: 'transient',
    why: { cause: /exited with code 0/, advice: /^Look for the cause/, follow: async () => {} },
  },
  {
    title: 'a first deploy reserves gigabytes for megabytes',
    given: false,
    apply: (web) => web.create('-d --reserve-memory 4096g'),
    outage: 'lasting',
    why: { cause: /memory/, remedy: 'memory-reservation' },
  },
  {
    title: 'a first deploy publishes the wrong port, and still updates',
    given: false,
    async apply(web) {
      assertExit(await web.create('-e LISTEN=3000'), { warns: /3000/ });
      return web.update('--force');
    },
    warns: /3000/,
    outage: 'lasting',
    why: { cause: /3000/, remedy: 'republish' },
  },
  {
    title: 'a first deploy starts more slowly than its health check allows',
    given: false,
    apply: (web) =>
      web.create(
        `-d -e 'BEFORE=sleep 8' --health-cmd 'wget -qO- 127.0.0.1' --health-interval 1s --health-retries 2`,
      ),
    outage: 'lasting',
    why: { cause: /health/, remedy: 'health-start-period', value: '1m' },
  },
  {
    title: 'a first deploy has a constraint that names no node',
    given: false,
    apply: (web) => web.create('-d --constraint node.hostname==gone'),
    outage: 'lasting',
    why: { cause: /gone/, remedy: 'replace-constraint' },
  },
  {
    title: 'a first deploy lacks its bind source',
    given: false,
    apply: (web) => web.create(`-d ${ON_WORKER} --mount type=bind,src=/srv/site,dst=/d`),
    outage: 'lasting',
    why: {
      cause: /srv\/site/,
      advice: /Create the source/,
      follow: (web) => web.sh(WORKER, 'mkdir /srv/site'),
    },
  },
  {
    title: 'the server dies, and its container stays up',
    given: ON_WORKER,
    // A child that serves a request may exit before it is killed.
    apply: (web) => web.onContainer(WORKER, 'exec', "sh -c 'killall httpd || true'"),
    outage: 'lasting',
    why: { cause: /80/, remedy: 'restart' },
  },
  {
    title: 'a container is paused and forgotten',
    given: ON_WORKER,
    apply: (web) => web.onContainer(WORKER, 'pause'),
    outage: 'lasting',
    why: { cause: /paused/, remedy: 'restart' },
  },
  {
    title: 'a container is removed by hand',
    given: ON_WORKER,
    apply: (web) => web.onContainer(WORKER, 'rm -f'),
    outage: 'transient',
  },
  {
    title: 'a container without a restart policy is killed',
    given: `${ON_WORKER} --restart-condition none`,
    apply: (web) => web.onContainer(WORKER, 'kill'),
    outage: 'lasting',
    why: { cause: /allows no restart/, remedy: 'restart' },
  },
  {
    title: 'a node loses the label that a constraint needs',
    async given(web) {
      await web.swarmctl(`node update --label-add tier=web ${WORKER}`);
      return web.create('--constraint node.labels.tier==web');
    },
    apply: (web) => web.swarmctl(`node update --label-rm tier ${WORKER}`),
    outage: 'lasting',
    why: {
      cause: /tier==web/,
      advice: /node update --label-add/,
      follow: (web) => web.swarmctl(`node update --label-add tier=web ${WORKER}`),
    },
  },
  {
    title: 'a second service asks for the same port',
    apply: (web) => web.swarmctl(`service create -p ${web.port}:80 ${image('whoami')}`),
    fails: /already in use/,
    outage: 'none',
  },
];

mishapSuite(MISHAPS, { workers: 1, concurrency: 4 });
