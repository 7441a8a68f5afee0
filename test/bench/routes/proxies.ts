/** Our proxy, Traefik and Caddy on one node, with the same certificate and backend. */
import { existsSync, readFileSync } from 'node:fs';
import type { ProjectDirectory } from '../../support/project-directory.ts';
import { PINNED, programPath } from '../../support/tools.ts';
import { converges, image, type Lab } from '../support/lab.ts';
import { argumentsOf, cpuMs, familyOf } from '../support/processes.ts';
import { run } from '../support/shell.ts';

export interface ProxyUnderTest {
  readonly name: string;
  readonly port: number;
  cpuMs(): number;
}

export const ENTRY_NODE = 'worker-1';
export const DOMAIN = 'bench.test';
export const HOST = `www.${DOMAIN}`;
export const CERTIFICATE_SECRET = 'wildcard';

/** The task's own address, so that the peers do not pay for the VIP. */
const BACKEND = 'tasks.backend:8000';
const TRAEFIK = {
  name: 'Traefik',
  program: 'traefik',
  port: 8443,
  args: '--global.checknewversion=false --global.sendanonymoususage=false --entrypoints.https.address=:443 --providers.file.filename=/conf/traefik.yml',
};
const CADDY = { name: 'Caddy', program: 'caddy', port: 9443, args: 'run --config /conf/Caddyfile' };
const PEERS = process.env['SWARM_BENCH_PEERS'] === '0' ? [] : [TRAEFIK, CADDY];

const CONFIGS = {
  'backend.cfg': `global
  nbthread 1
  maxconn 400
frontend backend
  mode http
  timeout client 5m
  bind :8000
  http-request return status 200 content-type text/plain string ${'x'.repeat(1024)}
`,
  'traefik.yml': `http:
  routers: { web: { rule: "Host(\`${HOST}\`)", service: web, tls: {} } }
  services: { web: { loadBalancer: { servers: [{ url: "http://${BACKEND}" }] } } }
tls: { certificates: [{ certFile: /conf/cert.pem, keyFile: /conf/key.pem }] }
`,
  Caddyfile: `{
  admin off
  auto_https off
  ocsp_stapling off
}
https://${HOST} {
  tls /conf/cert.pem /conf/key.pem
  reverse_proxy ${BACKEND}
}
`,
};

/** Resolves once all answer; ours comes first. */
export async function deployProxies(
  lab: Lab,
  project: ProjectDirectory,
): Promise<ProxyUnderTest[]> {
  const swarmctl = (line: string) => lab.swarmctl(lab.manager, ...line.split(' '));
  await run('test/support/install-pinned.sh', ...PEERS.map(({ program }) => program));
  await writeCertificate(project);
  for (const [name, text] of Object.entries(CONFIGS)) project.write(name, text);
  project.compose(composeProject(project.path, lab.manager));
  await swarmctl(`route config --constraint-add node.hostname==${ENTRY_NODE}`);
  await swarmctl(`secret create ${CERTIFICATE_SECRET} ${project.path}/pair.pem`);
  await swarmctl(`stack deploy -f ${project.file} proxies`);

  const cpuOf = (matches: (path: string) => boolean) => () =>
    entryProcesses(lab, matches).reduce((sum, pid) => sum + cpuMs(pid), 0);
  const isOurs = (path: string) => PEERS.every(({ program }) => path !== `/${program}`);
  const proxies = [
    { name: 'swarm-ts', port: 443, cpuMs: cpuOf(isOurs) },
    ...PEERS.map(({ name, port, program }) => ({
      name,
      port,
      cpuMs: cpuOf((path) => path === `/${program}`),
    })),
  ];
  for (const { port } of proxies) {
    await converges(() => lab.verb('client', ...curlCommand(lab, project, HOST, port)));
  }
  return proxies;
}

/** The PIDs on the entry node whose program satisfies `matches`. */
export function entryProcesses(lab: Lab, matches: (path: string) => boolean): number[] {
  const init = Number(readFileSync(lab.file(ENTRY_NODE, 'init'), 'utf8'));
  return familyOf(init).filter((pid) => matches(argumentsOf(pid)[0] ?? ''));
}

/** Fails on an invalid certificate and on an error status. */
export function curlCommand(
  lab: Lab,
  { path }: ProjectDirectory,
  host: string,
  port = 443,
): string[] {
  const flags = `-fsS -o /dev/null --max-time 10 --noproxy * --cacert ${path}/cert.pem`;
  return `curl ${flags} --connect-to ::${lab.address(ENTRY_NODE)}:${port} https://${host}/`.split(
    ' ',
  );
}

async function writeCertificate(project: ProjectDirectory): Promise<void> {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${project.path}/key.pem`;
  const names = `-subj /CN=${DOMAIN} -addext subjectAltName=DNS:*.${DOMAIN}`;
  await run(
    'openssl',
    ...`req -x509 -days 90 ${key} ${names} -out ${project.path}/cert.pem`.split(' '),
  );
  project.write('pair.pem', project.read('cert.pem') + project.read('key.pem'));
}

function composeProject(directory: string, backendNode: string): object {
  const service = (program: string, args: string, node: string, searchPath?: string) => ({
    image: image('alpine'),
    command: `/${program} ${args}`,
    volumes: [
      `${programPath(program, searchPath)}:/${program}:ro`,
      `${directory}:/conf:ro`,
      ...['/lib', '/lib64'].filter(existsSync).map((path) => `${path}:${path}:ro`),
    ],
    deploy: { placement: { constraints: [`node.hostname==${node}`] } },
  });
  const backend = {
    ...service('haproxy', '-f /conf/backend.cfg', backendNode),
    'x-routes': [`${HOST}:8000,cert=${CERTIFICATE_SECRET}`],
  };
  const peers = PEERS.map(({ program, args, port }) => [
    program,
    {
      ...service(program, args, ENTRY_NODE, PINNED),
      ports: [{ target: 443, published: port, mode: 'host' }],
    },
  ]);
  return {
    services: { backend, ...Object.fromEntries(peers) },
    secrets: { [CERTIFICATE_SECRET]: { external: true } },
  };
}
