import assert from 'node:assert/strict';
import { converges, image, type Lab } from '../../e2e/lab.ts';

/** The image has links only, and containers mount the host's busybox, so that a fixture stays small. */
export const IMAGE = `${image('links')}:1`;
const BUSYBOX = '--mount type=bind,source=/bin/busybox,target=/bin/busybox,readonly';
export const SERVICE = `swarmctl service create -d --no-resolve-image --stop-grace-period 1s ${BUSYBOX}`;
export const HTTPD = `${IMAGE} httpd -f -p 80 -h /www`;
const SERVE_SECRET = '--secret source=token,target=/www/index.html';

const IMPORT_IMAGE = `
  cd "$(mktemp -d)" && mkdir bin www
  for applet in sh cat httpd sleep wget; do ln -s busybox bin/$applet; done
  tar -c . | swarmctl import - ${IMAGE}
  rm -r "$PWD"`;

/** Only commands and flags of the first release. */
const DEPLOY = `
  swarmctl swarm update --snapshot-interval 20 --task-history-limit 3
  swarmctl node update --label-add zone=a worker-1
  printf 'the secret' | swarmctl secret create --label kind=token token -
  printf 'the config' | swarmctl config create page -
  swarmctl network create -d overlay --attachable --label tier=app app
  swarmctl network create -d overlay --internal --subnet 10.44.0.0/24 back
  swarmctl network create --subnet 172.29.0.0/24 --ip-range 172.29.0.128/25 --label tier=local lan
  swarmctl volume create --label keep=yes data
  ${SERVICE} --name web --mode global --network app -p 8080:80 ${SERVE_SECRET} ${HTTPD}
  ${SERVICE} --name api --network app --network back --endpoint-mode dnsrr \\
    --constraint node.labels.zone==a --config source=page,target=/www/index.html \\
    -p mode=host,published=8090,target=80 --limit-memory 64m -e 'SLOT={{.Task.Slot}}' ${HTTPD}
  ${SERVICE} --name job --mode replicated-job ${IMAGE} sleep 0
  ${SERVICE} --name idle --replicas 0 -p 8053:53/udp --update-order start-first ${HTTPD}
  swarmctl service update -d --no-resolve-image --env-add REVISION=2 idle
  swarmctl run --name stopped --network lan --ip 172.29.0.5 -v data:/data -e A=1 -l role=writer \\
    --memory 32m --add-host db:10.9.9.9 --tmpfs /scratch --log-opt max-size=1m ${BUSYBOX} ${IMAGE} \\
    sh -c 'cat /layer || echo "the layer" >/layer; echo "the volume" >/data/index.html; echo logged'
  swarmctl run -d --name local --restart always --network lan -p 8070:80 -v data:/www \\
    --stop-timeout 1 ${BUSYBOX} ${HTTPD}
  swarmctl run -d --name client --restart always --network app --network-alias probe \\
    --stop-timeout 1 ${BUSYBOX} ${HTTPD}
  swarmctl create --name created -v /anonymous ${BUSYBOX} ${IMAGE} sleep 1`;

/** What the first release cannot store. */
const DEPLOY_LATER = `
  swarmctl network create --ipv6 --subnet fd00:29::/64 --subnet 172.28.0.0/24 \\
    --aux-address router=172.28.0.9 dual
  swarmctl network create --config-only --subnet 172.27.0.0/24 template
  swarmctl network create -d bridge --scope swarm --config-from template per-node
  swarmctl network create -d overlay --ipv6 -o encrypted sealed
  curl -fsS --unix-socket /run/swarm/swarmd.sock 'http://swarmd/containers/create?name=linked' \\
    --json '{"Image":"${IMAGE}","Cmd":["sh"],"HostConfig":{"Links":["created:other"]}}'
  ${SERVICE} --name bound --replicas 0 --network per-node -p 127.0.0.1:8060:80 ${HTTPD}`;

/** API paths of the objects that `deployWorkload` creates. */
export const WORKLOAD_PATHS = [
  '/swarm',
  '/nodes/manager',
  '/nodes/worker-1',
  ...['web', 'api', 'job', 'idle'].map((name) => `/services/${name}`),
  '/secrets/token',
  '/configs/page',
  ...['ingress', 'app', 'back', 'lan', 'bridge'].map((name) => `/networks/${name}`),
  '/volumes/data',
  ...['stopped', 'local', 'client', 'created'].map((name) => `/containers/${name}/json`),
];

/** Returns the API paths of the objects that it creates. */
export async function deployLaterFeatures(lab: Lab): Promise<string[]> {
  await lab.exec(lab.manager, 'sh', '-ec', DEPLOY_LATER);
  const networks = ['dual', 'template', 'per-node', 'sealed'].map((name) => `/networks/${name}`);
  return [...networks, '/containers/linked/json', '/services/bound'];
}

/** Fills a swarm of a manager and a worker with objects of every kind, and waits until they run. */
export async function deployWorkload(lab: Lab): Promise<void> {
  await Promise.all(lab.hosts.map((host) => lab.exec(host, 'sh', '-ec', IMPORT_IMAGE)));
  await lab.exec(lab.manager, 'sh', '-ec', DEPLOY);
  await assertWorkloadRuns(lab);
}

export async function assertWorkloadRuns(lab: Lab): Promise<void> {
  await assertServicesRun(lab);
  await answers(() => lab.http(lab.manager, 8070), 'the volume');
  // Across the overlay: by VIP, and by DNS round robin to the other node.
  const fetch = (name: string) => () =>
    lab.swarmctl(lab.manager, 'exec', 'client', 'wget', '-qO-', `http://${name}/`);
  await answers(fetch('web'), 'the secret');
  await answers(fetch('api'), 'the config');
}

async function assertServicesRun(lab: Lab): Promise<void> {
  for (const host of lab.hosts) await answers(() => lab.http(host, 8080), 'the secret');
  await answers(() => lab.http('worker-1', 8090), 'the config');
}

/** Publishes `port` with one task on the worker, replaces the tasks of `web`, and asks for `info`. */
export async function assertAcceptsChanges(lab: Lab, port: number): Promise<void> {
  const before = await runningTasks(lab, 'web');
  const changes = `
    ${SERVICE} --name on-${port} --constraint node.role==worker -p ${port}:80 ${SERVE_SECRET} ${HTTPD}
    swarmctl service update -d --no-resolve-image --force --update-parallelism 0 web`;
  await lab.exec(lab.manager, 'sh', '-ec', changes);
  for (const host of lab.hosts) await answers(() => lab.http(host, port), 'the secret');
  await converges(async () => {
    const replaced = (await runningTasks(lab, 'web')).filter((id) => !before.includes(id));
    assert.equal(replaced.length, lab.hosts.length);
  });
  await assertServicesRun(lab);
  for (const host of lab.hosts) {
    const state = await lab.swarmctl(host, 'info', '--format', '{{.Swarm.LocalNodeState}}');
    assert.equal(state, 'active');
  }
}

export async function unlock(lab: Lab, unlockKey: string): Promise<void> {
  await lab.exec(lab.manager, 'sh', '-c', 'echo "$0" | swarmctl swarm unlock', unlockKey);
}

/** The manager leaves and recovers from a backup, while the worker keeps running. */
export async function recoverManager(lab: Lab, backup: string): Promise<void> {
  await lab.swarmctl(lab.manager, 'leave', '--force');
  const address = ['--advertise-addr', lab.address(lab.manager)];
  await lab.swarmctl(lab.manager, 'swarm', 'recover', '--yes', ...address, backup);
}

async function runningTasks(lab: Lab, service: string): Promise<string[]> {
  const format = ['--format', '{{.ID}} {{.CurrentState}}'];
  const rows = await lab.swarmctl(lab.manager, 'service', 'ps', ...format, service);
  return rows.match(/^\w+(?= Running)/gm) ?? [];
}

function answers(ask: () => Promise<string>, expected: string): Promise<void> {
  return converges(async () => assert.equal(await ask(), expected));
}
