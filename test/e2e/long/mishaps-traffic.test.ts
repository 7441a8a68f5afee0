// @covers manager/workloads/response-checks netdriver/proxy netdriver/ingress

// Releases and sites whose tasks run and listen, and still fail their clients.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type CommandResult, image } from '../lab.ts';
import type { Subject } from '../mishaps/subject.ts';
import { assertExit, type Mishap, mishapSuite } from '../mishaps/suite.ts';
import { NODE_MOUNTS } from '../node-mounts.ts';

/** Answers the paths in `$ON` with `$FAULT`, for `$FOR` ms. The file `/broken` makes it answer 500. */
const SERVER = `
  const { FAULT, ON = '/ /page', FOR = Infinity } = process.env;
  const began = Date.now();
  require(FAULT === 'h2c' ? 'http2' : 'http').createServer(({ url }, response) => {
    const isFaulty = Number(FAULT) && ON.split(' ').includes(url) && Date.now() - began < FOR;
    const status = require('fs').existsSync('/broken') ? 500 : isFaulty ? Number(FAULT) : 200;
    response.writeHead(status, { location: url }).end(status === 200 ? 'ok' : 'no');
  }).listen(80);
  process.on('SIGTERM', () => process.exit());`;
const QUICK = '--update-response-timeout 5s --update-monitor 2s --rollback-monitor 1s';
const ROLL_BACK = '--update-failure-action rollback';

function create(web: Subject, flags: string, port = 80): Promise<CommandResult> {
  const route = `--route ${web.routedHost}:${port},tls=off`;
  return web.createWith(`${route} ${QUICK} ${flags} ${NODE_MOUNTS.join(' ')}`, [
    '/node',
    '-e',
    SERVER,
  ]);
}

function site(flags = ''): Pick<Mishap, 'isRouted' | 'given'> {
  return { isRouted: true, given: (web) => create(web, flags) };
}

/** The update pauses before a client has met the new task. */
function stopped(title: string, fault: string, cause: RegExp, flags = ''): Mishap {
  const apply = (web: Subject) => web.update(`--env-add FAULT=${fault}`);
  const why = { cause, remedy: 'roll-back' };
  return { title, ...site(flags), apply, fails: cause, outage: 'none', why };
}

function deployStack(web: Subject, environment: Record<string, string>) {
  const { lab, name } = web;
  const volumes = NODE_MOUNTS.map((mount) => {
    const [, source, target] = /src=([^,]+),dst=([^,]+)/.exec(mount) ?? [];
    return `${source}:${target}:ro`;
  });
  const labels = {
    'swarm.routes': `api.${name}.test:80,tls=off`,
    'swarm.update.response-timeout': '5s',
  };
  const api = {
    image: image('busybox'),
    command: ['/node', '-e', SERVER],
    environment,
    volumes,
    deploy: { labels },
  };
  writeFileSync(lab.file(lab.manager, `run/${name}.json`), JSON.stringify({ services: { api } }));
  return web.swarmctl(`stack deploy -c /run/${name}.json s${name}`);
}

const MISHAPS: readonly Mishap[] = [
  {
    title: 'a site starts to answer 500',
    ...site('--constraint node.role==manager'),
    apply: (web) => web.onContainer(web.lab.manager, 'exec', 'touch /broken'),
    outage: 'lasting',
    why: {
      cause: /nearly all requests through .* get 500/,
      advice: /route logs/,
      follow: async (web) => {
        assert.match((await web.swarmctl('route ls')).stdout, new RegExp(`${web.name}.*failing`));
        assert.equal((await web.swarmctl(`why ${web.routedHost}`)).code, 1);
        return web.update('--force');
      },
    },
  },
  stopped('a release answers 500', '500', /got 500 from the new version/, '--replicas 2'),
  stopped('a release speaks another protocol', 'h2c', /got no HTTP\/1.1 response/),
  stopped('a release redirects to itself', '302', /got an endless redirect/),
  {
    title: 'a release answers 500 for longer than its response timeout, and then works',
    ...site(),
    apply: (web) => web.update('--env-add FAULT=500 --env-add FOR=15000'),
    fails: /got 500 from the new version/,
    outage: 'none',
    why: { cause: /got 500/, remedy: 'response-timeout', value: '1m' },
  },
  {
    ...stopped('a release fails only at /, and is accepted', '500 --env-add ON=/', /got 500/),
    why: { cause: /got 500/, remedy: 'accept-release' },
  },
  {
    ...stopped('a release fails only at /, and gets a check path', '500 --env-add ON=/', /got 500/),
    why: { cause: /got 500/, remedy: 'change-routes', value: '/page' },
  },
  {
    title: 'a first deploy routes to the wrong port',
    isRouted: true,
    given: false,
    apply: (web) => create(web, '-d', 81),
    outage: 'lasting',
    why: { cause: /81/, remedy: 'change-routes' },
  },
  {
    title: 'a release fails only on the page that clients request',
    ...site(),
    apply: (web) => web.update(`${ROLL_BACK} --env-add FAULT=500 --env-add ON=/page`),
    fails: /rolled back.*the new version failed/,
    outage: 'transient',
  },
  {
    title: 'a stop-first release answers 500',
    ...site('--update-order stop-first'),
    apply: (web) => web.update(`${ROLL_BACK} --env-add FAULT=500`),
    fails: /rolled back.*got 500/,
    outage: 'transient',
  },
  {
    title: 'a route gets the wrong protocol',
    ...site(),
    apply: (web) => web.update(`--route-add ${web.routedHost}:80,tls=off,protocol=h2c`),
    fails: /rolled back.*no HTTP\/2 response/,
    outage: 'none',
  },
  {
    title: 'a release answers 503 for its first seconds',
    ...site(),
    apply: (web) => web.update('--env-add FAULT=503 --env-add FOR=8000'),
    outage: 'none',
  },
  {
    title: "an application has always answered 500 at its route's path",
    ...site('--env FAULT=500 --env ON=/'),
    apply: (web) => web.update('--env-add VERSION=2'),
    outage: 'none',
  },
  {
    title: 'a release with the check turned off',
    ...site(),
    apply: (web) => web.update('--update-response-timeout 0 --env-add FAULT=500 --env-add ON=/'),
    outage: 'none',
  },
  {
    title: 'a canary answers 404 to the page that clients request',
    ...site(),
    apply: (web) =>
      web.update('--canary steps=30,interval=1m --env-add FAULT=404 --env-add ON=/page'),
    fails: /the new version answered 404/,
    outage: 'transient',
  },
  {
    title: "a stack's release answers 500, and has no clients",
    ...site(),
    apply: async (web) => {
      assertExit(await deployStack(web, {}));
      return deployStack(web, { FAULT: '500' });
    },
    fails: /got 500 from the new version/,
    outage: 'none',
  },
];

mishapSuite(MISHAPS, { managers: 1, workers: 1, concurrency: 3 });
