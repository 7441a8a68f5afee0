/**
 * Usage: routes [ROUNDS [SECONDS]]. HTTPS requests per second of proxy CPU, beside Traefik and Caddy,
 * and the delay of an endpoint change among 1,000 routes. docs/benchmarks.md has the method.
 */
import { ProjectDirectory } from '../support/project-directory.ts';
import { endpointChanges } from './routes/endpoint-change.ts';
import { deployProxies, ENTRY_NODE, HOST, type ProxyUnderTest } from './routes/proxies.ts';
import { alternate } from './support/alternate.ts';
import { Lab } from './support/lab.ts';
import { type Figure, print } from './support/report.ts';

const ROUNDS = Number(process.argv[2] ?? 5);
const SECONDS = Number(process.argv[3] ?? 5);
const CONNECTIONS = 32;

const lab = await Lab.up({ workers: 1 });
const project = new ProjectDirectory();
try {
  const proxies = await deployProxies(lab, project);
  project.write('hosts', `${lab.address(ENTRY_NODE)} ${HOST}\n`);
  const sides = proxies.map((proxy) => ({ name: proxy.name, round: () => round(proxy) }));
  await alternate(sides, 1); // Warm-up.
  print(`HTTPS over ${CONNECTIONS} keep-alive connections`, await alternate(sides, ROUNDS));
  const changes = { name: 'swarm-ts', round: await endpointChanges(lab, project) };
  print('An endpoint change among 1,000 routes', await alternate([changes], ROUNDS));
} finally {
  project.remove();
  await lab.down();
}

async function round({ port, cpuMs }: ProxyUnderTest): Promise<Figure[]> {
  const before = cpuMs();
  const requests = await load(port);
  const cpuSeconds = (cpuMs() - before) / 1000;
  return [
    {
      what: 'per second of proxy CPU',
      unit: 'requests',
      samples: [requests / cpuSeconds],
      better: 'higher',
      target: '≥ 1.5 ×',
    },
    { what: 'throughput', unit: 'requests/s', samples: [requests / SECONDS], better: 'higher' },
  ];
}

/** The number of responses. Throws if any request failed. */
async function load(port: number): Promise<number> {
  // wrk takes the SNI from the URL, so the name has to resolve.
  const withHosts = ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"'];
  const wrk = `wrk -t 1 -c ${CONNECTIONS} -d ${SECONDS} --timeout 30 https://${HOST}:${port}/`;
  const report = await lab.verb('client', ...withHosts, `${project.path}/hosts`, ...wrk.split(' '));
  const requests = Number(/(\d+) requests in/.exec(report)?.[1]);
  if (!requests || /Non-2xx|Socket errors/.test(report)) throw new Error(report);
  return requests;
}
