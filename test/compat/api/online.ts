import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { CLUSTER_VOLUMES_PATH } from '../../../common/api/data/cluster-volumes.ts';
import { endMarker, packBytes } from '../../../common/formats/tar/writer.ts';
import { converges, image, inUrl, Lab, lines, REGISTRY } from '../../e2e/lab.ts';
import { imageArchive, layerWith } from '../../support/image-archive.ts';
import { RecordingClient } from './client.ts';
import { blockHeartbeats, diagnoseFaults, diagnoseHealthy } from './diagnostics.ts';
import { fieldEntries } from './entries.ts';
import * as workload from './workload.ts';

const { waitFor } = workload;
const NGINX = `{${image('nginx')}}`;

const PROMOTE = 'POST /volume-promotions/:id/start';

/** The entries that the daemons of a built checkout show in a lab; by default, of this checkout. */
export async function observeOnline(checkout?: string): Promise<string[]> {
  process.env['NODE_OPTIONS'] = `--import ${resolve('test/compat/api/observe-daemon.mjs')}`;
  const lab = await Lab.up({ workers: 1, checkout });
  delete process.env['NODE_OPTIONS'];
  const entries: string[] = [];
  const socket = (name: string) => lab.file(lab.manager, `run/swarm/${name}.sock`);
  const node = new RecordingClient('node', socket('swarmd'), entries);
  const cluster = new RecordingClient('cluster', socket('cluster'), entries);
  const hasClusterApi = existsSync(socket('cluster'));
  try {
    await node.readRoutes();
    await createSwarmObjects(node);
    const hasRoutes = node.hasRoute('GET /routes');
    if (hasRoutes) await createRoutedServices(node);
    await createEngineObjects(node);
    if (node.hasRoute('POST /volume-moves/create')) await moveVolume(node, cluster);
    if (hasRoutes) await startCanary(node);
    if (node.hasRoute('GET /backups')) await backUpVolume(lab, node);
    if (node.hasRoute('GET /jobs')) await runCronJob(node);
    if (node.hasRoute('GET /stacks')) await deployStack(node);
    if (node.hasRoute('GET /stack-limits')) await limitStack(node);
    if (hasRoutes) await serveRoute(lab, node);
    if (node.hasRoute('GET /webhooks')) await createWebhook(node);
    if (node.hasRoute('GET /users')) await createUser(node);
    if (node.hasRoute('GET /owners')) await handOver(node);
    if (node.hasRoute('GET /swarm/leave')) await node.must('GET /swarm/leave');
    if (node.hasRoute('GET /audit')) await node.must('GET /audit');
    if (node.hasRoute('POST /user-api')) {
      await configureAccess(node);
      await pauseUpdate(node, cluster);
    }
    if (hasRoutes) await waitForPolicies(node);
    await readSwarmObjects(node);
    await readEngineObjects(node);
    if (hasClusterApi) {
      await cluster.readRoutes();
      await readEngineObjects(cluster);
      if (cluster.hasRoute('GET /kept-copies')) await cluster.must('GET /kept-copies');
      if (cluster.hasRoute('GET /stacks/:id/volumes'))
        await cluster.must('GET /stacks/{shop}/volumes');
      await diagnoseHealthy(cluster);
      await fetchFromWorker(lab);
      if (node.hasRoute(PROMOTE)) {
        await protectWorkerVolume(lab, node);
        await cluster.must(`GET ${CLUSTER_VOLUMES_PATH}`);
      }
      if (hasRoutes) await node.must('POST /services/{canary}/promote');
      await blockHeartbeats(lab);
    }
    entries.push(...(await formatKeys(lab, node)), ...(await metrics(lab, node)));
    if (hasClusterApi) entries.push(...(await diagnoseFaults(lab, cluster)));
    if (node.hasRoute(PROMOTE)) await promoteVolume(node);
    if (node.hasRoute('POST /networks/:id/enlarge')) {
      await node.must('POST /networks/{ingress}/enlarge', { Subnet: '10.200.0.0/24' });
    }
    await removeObjects(node);
    return entries;
  } finally {
    node.api.close();
    cluster.api.close();
    await lab.down();
  }
}

async function createSwarmObjects(node: RecordingClient): Promise<void> {
  await node.must('POST /networks/create', workload.NETWORK);
  const secret = await node.must('POST /secrets/create', workload.payload('key'));
  const config = await node.must('POST /configs/create', workload.payload('site'));
  const web = workload.webService(secret.ID, config.ID);
  const hasPlans = node.hasRoute('POST /services/plan');
  if (hasPlans) await node.must('POST /services/plan', web);
  await node.must('POST /services/create', web);
  if (node.hasRoute('GET /services/:id/metrics')) await node.must('GET /services/{web}/metrics');
  const modes = {
    job: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } },
    agent: { Global: {} },
    sweep: { GlobalJob: {} },
  };
  for (const [name, mode] of Object.entries(modes)) {
    await node.must('POST /services/create', workload.pendingService(name, mode));
  }
  await waitFor(node.api, '/tasks', /"State":"running"/, 2);
  // An update adds PreviousSpec. Labels alone restart no task.
  await converges(async () => {
    const { Version } = await node.api.call<{ Version: { Index: number } }>('GET', '/services/web');
    const spec = { ...web, Labels: { tier: 'updated' } };
    if (hasPlans) await node.must(`POST /services/{web}/plan?version=${Version.Index}`, spec);
    await node.must(`POST /services/{web}/update?version=${Version.Index}`, spec);
  });
}

async function createEngineObjects(node: RecordingClient): Promise<void> {
  await node.must(`POST /images/create?fromImage=${image('busybox')}&tag=latest`);
  await node.must('POST /volumes/create', workload.VOLUME);
  await node.must('POST /networks/create', { Name: 'local', Driver: 'bridge' });
  await node.must('POST /containers/create?name=box', workload.CONTAINER);
  await node.must('POST /containers/{box}/start');
  await node.must('POST /networks/{local}/connect', { Container: 'box' });
  const exec = await node.must('POST /containers/{box}/exec', { Cmd: ['touch', '/new'] });
  await node.must(`POST /exec/{${exec.Id}}/start`, { Detach: true });
  await waitFor(node.api, `/exec/${exec.Id}/json`, /"ExitCode":0/);
  await node.send(`GET /exec/{${exec.Id}}/json`);
  await waitFor(node.api, '/containers/box/json', /"Status":"healthy"/);
  await node.send('POST /containers/{box}/update', { CpuShares: 512 });
  await node.send('POST /commit?container=box&repo=committed&pause=false');
  await node.send(`POST /images/${NGINX}/tag?repo=spare`);
}

/** Only the worker's incoming calls are observed, and a pull from the registry involves it by chance. */
async function fetchFromWorker(lab: Lab): Promise<void> {
  const onWorker = (line: string) => lab.swarmctl('worker-1', ...line.split(' '));
  const name = image('only-on-worker');
  await onWorker(`create --name source ${image('nginx')}`);
  await lab.exec('worker-1', 'docker', 'commit', 'source', name);
  const [{ Descriptor }] = JSON.parse(await onWorker(`image inspect ${name}`));
  const create = 'service create --name fetched --no-resolve-image --constraint node.role==manager';
  await lab.swarmctl(lab.manager, ...create.split(' '), `${name}@${Descriptor.digest}`);
}

/** The stopped backup takes a hold. */
async function moveVolume(node: RecordingClient, cluster: RecordingClient): Promise<void> {
  await node.must('POST /volumes/create', { Name: 'moved' });
  const move = { Volume: 'manager/moved', To: 'worker-1' };
  const { ID } = await node.must('POST /volume-moves/create', move);
  await waitFor(node.api, `/volume-moves/${ID}`, /"Phase":"completed"/);
  await node.must(`GET /volume-moves/{${ID}}`);
  await node.must('GET /volume-moves');
  await cluster.must('GET /volume-archive?volume=worker-1/moved&stop=true');
  await node.must('POST /services/create', workload.PINNED_SERVICE);
  await waitFor(cluster.api, CLUSTER_VOLUMES_PATH, /"State":"owned"/);
  if (node.hasRoute('POST /volume-claims/adopt')) {
    await node.must('POST /volume-claims/adopt', { Volume: 'manager/moved' });
  }
  if (node.hasRoute('POST /volume-policies/update')) {
    await node.must('POST /volumes/create', { Name: 'protected' });
    const Labels = { 'swarm.volume.standby': '1h', 'swarm.volume.snapshot.max-pause': '1m' };
    await node.must('POST /volume-policies/update', { Volume: 'protected', Labels });
  }
  await cluster.must(`GET ${CLUSTER_VOLUMES_PATH}`);
}

/** On the worker, so that the calls between nodes are recorded. The hosts share `Address`. */
async function backUpVolume(lab: Lab, node: RecordingClient): Promise<void> {
  const complete = async (route: string, body: object) => {
    const { ID } = await node.must(route, body);
    await waitFor(node.api, `/backup-runs/${ID}`, /"Phase":"completed"/);
    await node.must(`GET /backup-runs/{${ID}}`);
  };
  await lab.swarmctl('worker-1', 'volume', 'create', 'saved');
  const Address = lab.file(lab.manager, 'backups');
  await node.must('POST /backup-targets/create', {
    Name: 'nas',
    Address,
    Password: 'correct horse',
  });
  await node.must('POST /backup-targets/{nas}/update', { Cluster: { Keep: 'last=2' } });
  await complete('POST /backups/create', { Volume: 'saved' });
  await node.must('POST /backups/restore', { Volume: 'saved', DryRun: true });
  await complete('POST /backups/restore', { Volume: 'saved' });
  await complete('POST /backup-targets/{nas}/verify', {});
  await complete('POST /backups/create', { Cluster: true });
  await node.must('GET /backups');
  const [{ ID }] = await node.must('GET /backups?volume=saved');
  await node.must('POST /backups/remove', { IDs: [ID], DryRun: true });
  await complete('POST /backups/remove', { IDs: [ID], Force: true });
  await node.must('GET /backup-runs');
  await node.must('GET /backup-targets');
  await node.must('GET /backup-targets/{nas}');
  await node.must('GET /stacks/{shop}/backup-volumes');
  if (node.hasRoute('POST /stacks/:id/restore')) {
    await node.must('POST /owners/set', { Kind: 'volume', Name: 'saved', Stack: 'archive' });
    await complete('POST /backups/create', { Volume: 'saved' });
    await node.must('POST /stacks/{archive}/restore', { DryRun: true });
    const [run] = await node.must('POST /stacks/{archive}/restore', {});
    await waitFor(node.api, `/backup-runs/${run.ID}`, /"Phase":"completed"/);
  }
  if (node.hasRoute('GET /nodes/:id/logs')) {
    const { Swarm } = await node.must('GET /info');
    await node.must(`GET /nodes/{${Swarm.NodeID}}/logs?stdout=1&tail=1`);
  }
  await node.must('DELETE /backup-targets/{nas}');
}

async function protectWorkerVolume(lab: Lab, node: RecordingClient): Promise<void> {
  await lab.swarmctl('worker-1', 'volume', 'create', 'promoted');
  const update = { Volume: 'promoted', Labels: { 'swarm.volume.standby': '1h' } };
  await converges(() => node.must('POST /volume-policies/update', update));
  await converges(() =>
    assert.rejects(node.api.call('GET', '/volume-promotions/promoted/plan'), /is intact/),
  );
}

/** The worker is down by now. */
async function promoteVolume(node: RecordingClient): Promise<void> {
  const { TakenAt } = await node.must('GET /volume-promotions/{promoted}/plan');
  await node.must('POST /volume-promotions/{promoted}/start', { NotBefore: TakenAt });
  await waitFor(node.api, '/volume-promotions/promoted', /"Phase":"completed"/);
  await node.must('GET /volume-promotions/{promoted}');
}

async function runCronJob(node: RecordingClient): Promise<void> {
  const job = workload.pendingService('nightly', { ReplicatedJob: {} });
  await node.must('POST /services/create', {
    ...job,
    Labels: { 'swarm.cron.schedule': '0 0 29 2 *' },
  });
  await node.must('POST /jobs/{nightly}/run');
  await node.must('GET /jobs/{nightly}');
  await node.must('GET /jobs');
}

async function deployStack(node: RecordingClient): Promise<void> {
  const Spec = workload.pendingService('shop_idle', { Replicated: { Replicas: 0 } });
  await node.must('POST /stacks/{shop}/deploy', { Spec: { Services: [{ Key: 'idle', Spec }] } });
  await waitFor(node.api, '/stacks/shop', /"State":"deployed"/);
  for (const path of ['', '/{shop}', '/{shop}/revisions']) await node.must(`GET /stacks${path}`);
  if (node.hasRoute('GET /stacks/:id/logs'))
    await node.must('GET /stacks/{shop}/logs?stdout=1&tail=1');
  if (node.hasRoute('GET /stacks/:id/spec'))
    for (const path of ['spec', 'changes']) await node.must(`GET /stacks/{shop}/${path}`);
  if (node.hasRoute('POST /services/:id/stop')) {
    for (const action of ['stop', 'start']) await node.must(`POST /services/{shop_idle}/${action}`);
    await node.must('GET /stacks/{shop}/services');
  }
  if (node.hasRoute('POST /stacks/:id/uploads')) {
    await node.must('POST /stacks/{shop}/uploads', imageArchive(layerWith('')));
    await node.must('GET /stacks/{shop}/uploads');
    await node.must('POST /stacks/{shop}/files', { Digests: [] });
    await node.must(
      'POST /build/context',
      Buffer.concat([packBytes('pages', '0'.repeat(64)), endMarker()]),
    );
  }
}

async function handOver(node: RecordingClient): Promise<void> {
  const target = { Kind: 'config', Name: 'handed' };
  await node.must('POST /configs/create', { Name: target.Name, Data: btoa('data') });
  await node.must('POST /owners/set', { ...target, Stack: 'shop' });
  await node.must('POST /owners/share', { ...target, Stacks: ['blog', 'wiki'] });
  await node.must('POST /owners/unshare', { ...target, Stacks: ['wiki'] });
  await node.must('GET /owners');
}

/** The receiver is the lab's registry, which refuses the notification. */
async function createWebhook(node: RecordingClient): Promise<void> {
  await node.must('POST /webhooks/create', {
    Name: 'ops',
    URL: `http://${REGISTRY}/hook`,
    Secret: 'key',
  });
  await node.must('POST /webhooks/{ops}/test');
  await node.must('GET /webhooks');
  await node.must('GET /alerts');
  await node.must('DELETE /webhooks/{ops}');
}

async function limitStack(node: RecordingClient): Promise<void> {
  const limits = {
    Replicas: 4,
    NanoCPUs: 2e9,
    MemoryBytes: 2 ** 30,
    Ports: ['9000-9009'],
    Domains: ['a.test'],
  };
  await node.must('POST /stacks/{limited}/limits', limits);
  await node.must('GET /stacks/{limited}/limits');
  await node.must('GET /stack-limits');
  await node.must('DELETE /stacks/{limited}/limits');
}

/** Their policies take seconds to act, so other steps run before `waitForPolicies`. */
async function createRoutedServices(node: RecordingClient): Promise<void> {
  await node.must('POST /routes/config', { HTTPPort: 8780, TrustedProxies: ['192.0.2.0/24'] });
  await node.must('POST /services/create', workload.canaryService(1));
  await node.must('POST /services/create', workload.SLEEPING_SERVICE);
}

async function startCanary(node: RecordingClient): Promise<void> {
  await waitFor(node.api, '/tasks?filters={"service":["canary"]}', /"State":"running"/);
  await converges(async () => {
    const { Version } = await node.must('GET /services/{canary}');
    const update = `POST /services/{canary}/update?version=${Version.Index}`;
    await node.must(update, workload.canaryService(2));
  });
}

async function waitForPolicies(node: RecordingClient): Promise<void> {
  await waitFor(node.api, '/services/canary', /"Phase":"awaiting_promotion"/);
  await waitFor(node.api, '/services/sleeper', /"Sleeping":true/);
}

/** A redirect needs no task. */
async function serveRoute(lab: Lab, node: RecordingClient): Promise<void> {
  await node.must('POST /services/create', {
    ...workload.pendingService('routed', { Replicated: { Replicas: 0 } }),
    Labels: { 'swarm.routes': 'host=www.shop.test,redirect=shop.test' },
  });
  await waitFor(node.api, '/routes?nodes=1', /"State":"serving"/);
  await lab.client(
    'curl',
    '-gs',
    '-H',
    'Host: www.shop.test',
    `http://${inUrl(lab.address('worker-1'))}:8780/`,
  );
  await waitFor(node.api, '/routes/logs', /www\.shop\.test/);
  await node.must('POST /certificates/{www.shop.test}/renew');
  for (const path of ['?nodes=1', '/config', '/logs?tail=1']) await node.must(`GET /routes${path}`);
  for (const path of ['', '/root']) await node.must(`GET /certificates${path}`);
}

async function createUser(node: RecordingClient): Promise<void> {
  await node.must('POST /users/create', { Name: 'ci', Role: 'deployer', Stacks: ['shop'] });
  await node.must('POST /users/{ci}/tokens', { Description: 'pipeline' });
  await node.must('GET /users/{ci}');
  await node.must('GET /users');
  await node.must('GET /user-api');
}

async function configureAccess(node: RecordingClient): Promise<void> {
  const { NodeID } = (await node.must('GET /info')).Swarm;
  const hosts = { Names: ['swarm.test'], NodeHosts: { [NodeID]: 'manager.test' } };
  await node.must('POST /user-api', { Enabled: true, ...hosts });
  await node.must('GET /user-api');
  await node.must('POST /users/create', { Name: 'support', Role: 'viewer', Grants: ['logs'] });
  await node.must('GET /users/{support}');
  await node.must('GET /whoami');
  await node.must('POST /routes/config', { MaxHeaderBytes: 65_536, KeepAliveSeconds: 90 });
  await node.must(`GET /routes?loaded=1&filters=${encodeURIComponent('{"service":["routed"]}')}`);
  for (const kind of ['secrets', 'configs']) await node.must(`GET /${kind}?usage=1`);
}

/** The service is removed again, since its alerts and restarts would make later responses depend on timing. */
async function pauseUpdate(node: RecordingClient, cluster: RecordingClient): Promise<void> {
  const tasks = '/tasks?filters={"service":["uploads"]}';
  await node.must('POST /services/create', workload.uploadsService());
  await waitFor(node.api, tasks, /"State":"running"/);
  await waitFor(cluster.api, CLUSTER_VOLUMES_PATH, /"Writers":"many"/);
  await cluster.must(`GET ${CLUSTER_VOLUMES_PATH}`);
  await node.must('GET /volumes/{uploads}');
  await node.must('GET /nodes/{manager}/removal');
  await converges(async () => {
    const { Version } = await node.must('GET /services/{uploads}');
    const update = `POST /services/{uploads}/update?version=${Version.Index}`;
    await node.must(update, workload.uploadsService(['false']));
  });
  await waitFor(node.api, '/services/uploads', /"State":"paused"/);
  const { UpdateStatus } = await node.must('GET /services/{uploads}');
  await node.must(`GET /tasks/{${UpdateStatus.FailedTaskID}}`);
  await node.must('GET /tasks');
  await node.must('GET /findings?object=uploads&type=service');
  await node.must('GET /site?service=uploads');
  await node.must('DELETE /services/{uploads}');
  // The paused service serves in all its slots, so it has no finding about a task.
  const { ContainerSpec, Placement } = workload.uploadsService(['false']).TaskTemplate;
  const TaskTemplate = { ContainerSpec: { ...ContainerSpec, Mounts: [] }, Placement };
  await node.must('POST /services/create', { Name: 'crashing', TaskTemplate });
  await waitFor(
    node.api,
    '/findings?object=crashing&type=service',
    /"kind":"(task-failed|crash-loop)"/,
  );
  await node.must('GET /findings?object=crashing&type=service');
  await node.must('GET /outcome?service=uploads&stableMs=0');
  await node.must('DELETE /services/{crashing}');
}

async function readSwarmObjects(node: RecordingClient): Promise<void> {
  for (const kind of ['nodes', 'services', 'tasks', 'secrets', 'configs']) {
    for (const { ID } of await node.must(`GET /${kind}?status=true`)) {
      await node.send(`GET /${kind}/{${ID}}?insertDefaults=true`);
      if (kind === 'tasks') await node.send(`GET /tasks/{${ID}}/placement`);
    }
  }
  await node.send('GET /swarm');
  await node.send('GET /swarm/unlockkey');
}

async function readEngineObjects(client: RecordingClient): Promise<void> {
  const paths = [
    '/version',
    '/info',
    '/system/df?storage=1',
    '/containers/json?all=true&size=true',
    '/containers/{box}/json?size=true',
    '/containers/{box}/top',
    '/containers/{box}/changes',
    '/containers/{box}/stats?stream=false&one-shot=true',
    '/images/json',
    `/images/${NGINX}/json`,
    `/images/${NGINX}/history`,
    `/distribution/${NGINX}/json`,
    '/networks',
    '/networks/{app}?verbose=true',
    '/networks/{local}',
    '/volumes',
    '/volumes/{data}',
    `/events?since=1&until=${Math.ceil(Date.now() / 1000)}`,
  ];
  for (const path of paths) await client.send(`GET ${path}`);
}

async function removeObjects(node: RecordingClient): Promise<void> {
  await node.send('POST /containers/{box}/stop');
  await node.send('POST /containers/{box}/wait');
  await node.send('DELETE /images/{spare}');
  // A prune spares the images of services and of running deploys, so it gets one of its own.
  await node.must('POST /commit?container=box&repo=unused', { Labels: { unused: '' } });
  const filters = encodeURIComponent(JSON.stringify({ dangling: ['false'], label: ['unused'] }));
  await node.send(`POST /images/prune?filters=${filters}`);
  for (const kind of ['containers', 'networks', 'volumes', 'images', 'build', 'caches']) {
    await node.send(`POST /${kind}/prune`);
  }
}

const LISTS = [
  ...['node', 'service', 'secret', 'config'].map((kind) => `${kind} ls`),
  ...['container', 'image', 'network', 'volume'].map((kind) => `${kind} ls`),
  'service ps web',
];

/** The keys that `--format` templates can use. */
async function formatKeys(lab: Lab, node: RecordingClient): Promise<string[]> {
  const lists = node.hasRoute('GET /routes') ? [...LISTS, 'route ls', 'cert ls'] : LISTS;
  const entries = lists.map(async (command) => {
    const rows = await lab.swarmctl(lab.manager, ...command.split(' '), '--format', '{{json .}}');
    return lines(rows).flatMap((row) => fieldEntries(`format ${command}`, JSON.parse(row)));
  });
  return (await Promise.all(entries)).flat();
}

/** The values of other labels depend on timing or name a container. */
const STABLE_LABEL_VALUES = ['swarm_store_objects', 'swarm_raft_members'];

async function metrics(lab: Lab, { api }: RecordingClient): Promise<string[]> {
  // Labelled counters have no sample before their first event: cause a stall and a repair.
  await api.call('GET', '/_observed/stall');
  await lab.exec(lab.manager, 'nft', 'flush', 'ruleset');
  const text = await converges(async () => {
    const scraped = await api.call<string>('GET', '/metrics');
    for (const [, name] of scraped.matchAll(/^# TYPE (\w+(?:stretches|repairs)_total)/gm)) {
      assert.ok(scraped.includes(`\n${name}{`), `${name} has no sample`);
    }
    return scraped;
  });
  const types = Array.from(text.matchAll(/^# TYPE (.*)/gm), ([, type]) => `metric ${type}`);
  const labels = [...text.matchAll(/^(\w+)\{(.*)\}/gm)].flatMap(([, name = '', pairs = '']) =>
    Array.from(pairs.matchAll(/(\w+)="[^"]*"/g), ([pair, label]) => {
      return `metric ${name}{${STABLE_LABEL_VALUES.includes(name) ? pair : label}}`;
    }),
  );
  return [...types, ...labels];
}
