// @covers swarmd/api-sockets swarmd/api/access swarmd/metrics
// @needs traefik

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { after, before, type TestContext, test } from 'node:test';
import { PINNED, programPath } from '../../support/tools.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** Real Traefik and Prometheus on a worker, with viewer sockets. */
const skip = noLab;

const WORKER = 'worker-1';
const SOCKETS = '/run/swarm/api-sockets';
/** Packaged builds of both programs are linked dynamically. */
const LIBRARIES = ['/lib', '/lib64'].filter(existsSync);
const mountsFor = (program: string, searchPath?: string) =>
  JSON.stringify([
    `${programPath(program, searchPath)}:/${program}:ro`,
    ...LIBRARIES.map((dir) => `${dir}:${dir}:ro`),
  ]);

/**
 * `web` is a second Traefik: unlike busybox's httpd, it keeps connections alive and stops gracefully. After SIGTERM
 * it holds the first request of a connection until its grace timeout, which must be shorter than curl's timeout.
 */
const compose = () => `
services:
  traefik:
    image: ${image('alpine')}
    command: [/traefik, "--entrypoints.web.address=:8000", --providers.swarm.exposedByDefault=false, --providers.swarm.refreshSeconds=2]
    user: "65534"
    read_only: true
    tmpfs: [/var/run]
    volumes: ${mountsFor('traefik', PINNED)}
    ports: ["8000:8000"]
    x-swarm: { api_socket: viewer }
    deploy: { placement: { constraints: [node.role==worker] } }
  prometheus:
    image: ${image('alpine')}
    command: [/prometheus, --config.file=/prometheus.yml, --storage.tsdb.path=/tmp/data]
    user: "65534"
    read_only: true
    tmpfs: [/tmp]
    volumes: ${mountsFor('prometheus')}
    configs: [{ source: prometheus, target: /prometheus.yml }]
    ports: ["9090:9090"]
    x-swarm: { api_socket: viewer }
    deploy: { placement: { constraints: [node.role==worker] } }
  web:
    image: ${image('alpine')}
    command: [/traefik, --api.insecure, --metrics.prometheus, "--entrypoints.traefik.address=:8080", --entrypoints.traefik.transport.lifecycle.gracetimeout=2s]
    volumes: ${mountsFor('traefik', PINNED)}
    healthcheck: { test: [CMD, wget, -qO-, "http://127.0.0.1:8080/api/version"], interval: 1s, start_period: 60s }
    deploy:
      replicas: 2
      update_config: { order: start-first, monitor: 1s }
      labels:
        traefik.enable: "true"
        traefik.swarm.lbswarm: "true"
        traefik.http.routers.web.rule: Host(\`first\`)
        traefik.http.services.web.loadbalancer.server.port: "8080"
configs:
  prometheus:
    content: |
      global: { scrape_interval: 1s }
      scrape_configs:
        - job_name: tasks
          dockerswarm_sd_configs: [{ host: "unix:///var/run/docker.sock", role: tasks, port: 8080, refresh_interval: 2s }]
          relabel_configs:
            - { source_labels: [__meta_dockerswarm_service_name, __meta_dockerswarm_task_desired_state], regex: edge_web;running, action: keep }
            - { source_labels: [__meta_dockerswarm_task_id], target_label: task }
`;

let lab: Lab;
let directory: string;

before(async () => {
  if (skip) return;
  directory = await mkdtemp('/var/tmp/api-sockets-');
  await writeFile(`${directory}/compose.yaml`, compose());
  lab = await Lab.up({ workers: 1 });
  await swarmctl('stack', 'deploy', '-f', `${directory}/compose.yaml`, 'edge');
});
after(async () => {
  await lab?.down();
  if (directory) await rm(directory, { recursive: true });
});

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);

async function tasksOf(service: string): Promise<string[]> {
  const flags = ['-q', '--no-trunc', '--filter', 'desired-state=running'];
  return lines(await swarmctl('service', 'ps', ...flags, `edge_${service}`)).sort();
}

const traefikContainer = () =>
  lab.swarmctl(WORKER, 'ps', '-q', '--no-trunc', '--filter', 'name=edge_traefik');

/** The status codes of `count` requests through Traefik, four at a time. */
async function statuses(host: string, count: number): Promise<string[]> {
  const url = `http://${lab.address(WORKER)}:8000/api/version?[1-${count}]`;
  const flags = '-s -Z --parallel-max 4 --max-time 10 -o /dev/null -w'.split(' ');
  flags.push('%{http_code}%{errormsg}\\n');
  return lines((await lab.client('curl', ...flags, '-H', `Host: ${host}`, url)).stdout);
}

const isRouted = (host: string) =>
  converges(async () => assert.deepEqual(await statuses(host, 1), ['200']));

/** Shows that Traefik still reads the API. The host `first` stays routed. */
async function routesNewHost(host: string): Promise<void> {
  const label = `traefik.http.routers.extra.rule=Host(\`${host}\`)`;
  await converges(() => swarmctl('service', 'update', '-d', '--label-add', label, 'edge_web'));
  await isRouted(host);
}

async function scrapesCurrentTasks(): Promise<void> {
  await converges(async () => {
    const url = `http://${lab.address(WORKER)}:9090/api/v1/targets`;
    const { stdout } = await lab.client('curl', '-s', '--max-time', '10', url);
    const targets: { health: string; labels: { task: string } }[] =
      JSON.parse(stdout).data.activeTargets;
    const up = targets.filter(({ health }) => health === 'up').map(({ labels }) => labels.task);
    assert.deepEqual(up.sort(), await tasksOf('web'));
  });
}

async function withoutFailedRequests(t: TestContext, action: () => Promise<unknown>) {
  const seen: string[] = [];
  let isDone = false;
  const acting = action().finally(() => (isDone = true));
  acting.catch(() => {});
  while (!isDone) seen.push(...(await statuses('first', 20)));
  await acting;
  t.diagnostic(`${seen.length} requests`);
  assert.deepEqual([...new Set(seen)], ['200']);
}

test('Traefik and Prometheus discover services from a worker', { skip }, async () => {
  await isRouted('first');
  await scrapesCurrentTasks();
});

test('no request fails during a rolling update', { skip }, async (t) => {
  const old = await tasksOf('web');
  await withoutFailedRequests(t, () => swarmctl('service', 'update', '-q', '--force', 'edge_web'));
  assert.ok(
    (await tasksOf('web')).every((id) => !old.includes(id)),
    'the tasks were replaced',
  );
  await scrapesCurrentTasks();
});

for (const host of [WORKER, 'manager']) {
  test(`routing and discovery survive a daemon restart on ${host}`, { skip }, async (t) => {
    const container = await traefikContainer();
    await withoutFailedRequests(t, async () => {
      await lab.verb('restart', host);
      await routesNewHost(`after-${host}`);
    });
    assert.equal(await traefikContainer(), container);
    await swarmctl('service', 'scale', host === WORKER ? 'edge_web=3' : 'edge_web=2');
    await scrapesCurrentTasks();
  });
}

test('the socket refuses writes, and its directory is read-only', { skip }, async () => {
  const container = await traefikContainer();
  const socket = `${SOCKETS}/${container}/docker.sock`;
  const curl = (...args: string[]) =>
    lab.exec(WORKER, 'curl', '-s', '--unix-socket', socket, ...args);
  const { Name, Role } = JSON.parse(await curl('http://api/whoami'));
  assert.deepEqual([Name, Role], ['service:edge_traefik', 'viewer']);
  const refusal = JSON.parse(
    await curl('--json', '{"Name":"canary","Data":"eA=="}', 'http://api/configs/create'),
  );
  assert.equal(refusal.code, 'SWM_PERMISSION_DENIED');
  assert.doesNotMatch(await swarmctl('config', 'ls'), /canary/);
  const touch = ['exec', '-u', '0', container, 'touch', '/run/swarm-api/canary'];
  assert.match((await lab.trySwarmctl(WORKER, ...touch)).stderr, /Read-only file system/);
});

test('the socket works after a containerd restart and after a power cut', { skip }, async () => {
  await lab.exec(WORKER, 'sh', '-c', 'kill -9 $(cat /run/swarm/containerd.pid)');
  await routesNewHost('after-containerd');
  await lab.verb('poweroff', WORKER);
  await lab.verb('restart', WORKER);
  await routesNewHost('after-boot');
});

test('nothing is left when the tasks have ended', { skip }, async () => {
  await swarmctl('stack', 'rm', 'edge');
  await converges(async () => assert.equal(await lab.exec(WORKER, 'ls', '-A', SOCKETS), ''));
});
