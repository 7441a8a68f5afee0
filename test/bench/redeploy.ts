/**
 * From a one-line source change to the new version answering on three nodes: `swarmctl stack deploy`
 * against `docker build` with BuildKit, `docker push` and `docker stack deploy`.
 * Arguments: the number of rounds, then the names of projects.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { CountingProxy } from '../support/counting-proxy.ts';
import { ProjectDirectory } from '../support/project-directory.ts';
import type { Round } from './support/alternate.ts';
import { compare } from './support/compare.ts';
import { fetchBuildx } from './support/docker-engine.ts';
import { image, inUrl } from './support/lab.ts';
import type { Figure } from './support/report.ts';
import { run } from './support/shell.ts';
import { type SwarmUnderTest, timeUntil } from './support/swarm.ts';

const LAYERED = ['COPY assets /www/assets', 'COPY src /www/src'];
const PROJECTS = [
  { name: 'small', files: 20, bytes: 4_000, steps: LAYERED },
  { name: '200mb', files: 2_000, bytes: 100_000, steps: LAYERED },
  { name: '200mb-one-layer', files: 2_000, bytes: 100_000, steps: ['COPY . /www'] },
  { name: '200mb-many-files', files: 50_000, bytes: 4_000, steps: LAYERED },
];
const UPDATES = [
  { title: 'one node at a time', parallelism: 1 },
  { title: 'all nodes at once', parallelism: 3 },
];
const PROBE = fileURLToPath(new URL('support/await-version.ts', import.meta.url));

interface App {
  readonly name: string;
  readonly port: number;
  readonly directory: ProjectDirectory;
}

const [rounds = '3', ...given] = process.argv.slice(2);
const apps = (given.length > 0 ? given : ['small', '200mb']).map(writeApp);
const dockerConfig = new ProjectDirectory();
const proxies: CountingProxy[] = [];
let versions = 0;

try {
  const title = 'A one-line change, until it answers on 3 hosts';
  await compare({ title, managers: 1, rounds: Number(rounds), prepare, peerHasRegistry: true });
} finally {
  for (const proxy of proxies) proxy.close();
  for (const { directory } of apps) directory.remove();
  dockerConfig.remove();
}

function writeApp(name: string, index: number): App {
  const project = PROJECTS.find((one) => one.name === name);
  assert.ok(project, `the projects are ${PROJECTS.map((one) => one.name).join(', ')}`);
  const directory = new ProjectDirectory();
  for (let file = 0; file < project.files; file++) {
    const parent = `${directory.path}/assets/${Math.floor(file / 100)}`;
    mkdirSync(parent, { recursive: true });
    writeFileSync(`${parent}/${file}`, randomBytes(project.bytes));
  }
  const steps = [`FROM ${image('nginx')}`, 'RUN echo installed >/installed', ...project.steps];
  directory.write('Dockerfile', [...steps, 'EXPOSE 80', ''].join('\n'));
  return { name, port: 8080 + index, directory };
}

async function prepare(swarm: SwarmUnderTest): Promise<Round> {
  const proxy = await CountingProxy.to(swarm.api(swarm.hosts[0] as string).socketPath);
  proxies.push(proxy);
  if (swarm.isDocker)
    dockerConfig.write(
      'config.json',
      JSON.stringify({ cliPluginsExtraDirs: [await fetchBuildx()] }),
    );
  for (const app of apps) await change(swarm, proxy, app, 3);
  return async () => {
    const figures: Figure[] = [];
    const add = (what: string, unit: string, sample: number, target: string) =>
      figures.push({ what, unit, samples: [sample], better: 'lower', target });
    for (const app of apps) {
      for (const { title, parallelism } of UPDATES) {
        const ms = await change(swarm, proxy, app, parallelism);
        add(`${app.name}, ${title}`, 'ms', ms, 'ratio ≤ 0.5');
      }
      add(`${app.name}, between client and daemon`, 'kB', proxy.bytes / 1000, '< 1,000');
    }
    return figures;
  };
}

/** Resolves with the milliseconds until all hosts serve the change. */
async function change(
  swarm: SwarmUnderTest,
  proxy: CountingProxy,
  app: App,
  parallelism: number,
): Promise<number> {
  const { directory, name, port } = app;
  const version = `v${++versions}`;
  const tag = image(`${name}:${version}`);
  const web = {
    ...(swarm.isDocker ? { image: tag } : { build: '.' }),
    // A host port shows each node's own task, and Docker's routing mesh would require IPVS.
    ports: [{ target: 80, published: port, mode: 'host' }],
    deploy: { mode: 'global', update_config: { parallelism, monitor: '1s' } },
  };
  directory.compose({ version: '3.8', services: { web } });
  directory.write('src/version', version);
  // Otherwise this side's fsyncs would wait for the layers that the other side has written.
  await run('sync', '--file-system', directory.path);
  const urls = swarm.hosts.map(
    (host) => `http://${inUrl(swarm.address(host))}:${port}/src/version`,
  );
  const poll = [process.execPath, '--import', 'tsx', PROBE, version, ...urls];
  const probe = spawn('nsenter', [`--net=/run/netns/${swarm.outside}`, ...poll], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const served = once(probe, 'exit').then(([code]) => ({ code, end: performance.now() }));
  const cli = (...args: string[]) =>
    run('env', `DOCKER_CONFIG=${dockerConfig.path}`, ...swarm.cli, '-H', proxy.host, ...args);
  try {
    await once(probe.stdout, 'data');
    proxy.bytes = 0;
    const start = performance.now();
    if (swarm.isDocker) {
      await cli('buildx', 'build', '-t', tag, directory.path);
      await cli('push', tag);
    }
    await cli('stack', 'deploy', '-c', directory.file, name);
    const { code, end } = await served;
    assert.equal(code, 0);
    await timeUntil('the update is complete', () => isSettled(swarm, app), { pollMs: 100 });
    return end - start;
  } finally {
    probe.kill();
  }
}

async function isSettled({ api, hosts }: SwarmUnderTest, { name }: App): Promise<boolean> {
  type Service = { UpdateStatus?: { State: string } };
  const service = await api(hosts[0] as string).call<Service>('GET', `/services/${name}_web`);
  return service.UpdateStatus?.State !== 'updating';
}
