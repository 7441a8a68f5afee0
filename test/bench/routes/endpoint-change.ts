import assert from 'node:assert/strict';
import type { ProjectDirectory } from '../../support/project-directory.ts';
import type { Round } from '../support/alternate.ts';
import { converges, image, type Lab } from '../support/lab.ts';
import { CERTIFICATE_SECRET, curlCommand, DOMAIN, entryProcesses } from './proxies.ts';

const SERVICES = 10;
const ROUTES_PER_SERVICE = 100;
const PROBED_HOST = `probed.${DOMAIN}`;
/** Prints the time of the first success, in milliseconds since the epoch. */
const RETRY = [
  'timeout',
  '60',
  'sh',
  '-c',
  'until "$@" 2>/dev/null; do :; done; date +%s%3N',
  'sh',
];

/** Deploys 1,000 routes. Each round then stops the only task behind one more route, and starts another. */
export async function endpointChanges(lab: Lab, project: ProjectDirectory): Promise<Round> {
  const swarmctl = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
  const haproxyPids = () => entryProcesses(lab, (path) => path.endsWith('haproxy'));
  const curl = curlCommand(lab, project, PROBED_HOST);
  project.compose(composeProject(lab.manager));
  assert.match(await swarmctl(`stack deploy -f ${project.file} many`), /is healthy/);

  return async () => {
    const before = haproxyPids();
    assert.ok(before.length > 0, 'HAProxy is not running');
    await swarmctl('service scale -d many_probed=0');
    await converges(async () => assert.match((await lab.client(...curl)).stderr, /503/));
    const [answeredAt] = await Promise.all([
      lab.verb('client', ...RETRY, ...curl),
      swarmctl('service scale -d many_probed=1'),
    ]);
    const container = await swarmctl('ps -q --latest --filter name=many_probed');
    const startedAt = Date.parse(await swarmctl(`inspect -f {{.State.StartedAt}} ${container}`));
    // A reload starts a new worker process.
    const reloads = haproxyPids().filter((pid) => !before.includes(pid)).length;
    return [
      {
        what: 'container start to first response',
        unit: 'ms',
        samples: [Number(answeredAt) - startedAt],
        better: 'lower',
      },
      { what: 'reloads', unit: 'count', samples: [reloads], better: 'lower', target: '0' },
    ];
  };
}

function composeProject(node: string): object {
  const service = (hosts: readonly string[]) => ({
    image: image('nginx'),
    'x-routes': hosts.map((host) => `${host}:80,cert=${CERTIFICATE_SECRET}`),
    deploy: { placement: { constraints: [`node.hostname==${node}`] } },
  });
  const others = Array.from({ length: SERVICES }, (_, i) => [
    `web${i}`,
    service(Array.from({ length: ROUTES_PER_SERVICE }, (_, j) => `web${i}-${j}.${DOMAIN}`)),
  ]);
  return {
    services: { probed: service([PROBED_HOST]), ...Object.fromEntries(others) },
    secrets: { [CERTIFICATE_SECRET]: { external: true } },
  };
}
