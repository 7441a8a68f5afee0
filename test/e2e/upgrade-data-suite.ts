// @covers manager/data/records manager/stacks/data manager/stacks/plan manager/workloads/scheduler

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { checkoutOf, noHistory } from '../compat/checkout.ts';
import { converges, image, Lab, lines, noLab } from './lab.ts';
import { installOn, inTasks, runningContainers, waitUntilReady } from './upgrade-steps.ts';

interface Origin {
  readonly commit: string;
  /** The CLI that deploys the stacks before the upgrade. */
  readonly client: 'swarmctl' | 'docker';
  /** Whether the release keeps a task on the node of its volume. */
  readonly pinsVolumes: boolean;
}

const STACKS = ['app', 'copies'];
let lab: Lab;
/** Visible on every host. */
let project: string;

const service = (volumes: string[], deploy: object = {}) => ({
  image: image('busybox'),
  command: 'sleep 3600',
  stop_signal: 'SIGKILL',
  environment: { NODE: '{{.Node.Hostname}}' },
  volumes,
  deploy: { update_config: { monitor: '1s' }, ...deploy },
});
const on = (constraint: string) => ({ placement: { constraints: [constraint] } });

const composeFiles = () => ({
  app: {
    services: {
      db: service(['db:/data', 'shared:/shared', './uploads:/uploads']),
      reader: service(['shared:/shared']),
      scratch: service(['/anonymous', './site:/site']),
      nfs: service(['nfs:/data']),
      bind: service([`${project}/mounted:/data`]),
      socket: service(['/run/swarm/swarmd.sock:/api.sock']),
    },
    volumes: {
      db: {},
      shared: {},
      // Managers see an NFS volume. mount(2) ignores the type of a bind, so the kernel needs no NFS.
      nfs: { driver_opts: { type: 'nfs', o: 'bind', device: `${project}/export` } },
    },
  },
  copies: {
    services: {
      cache: service(['cache:/data'], { replicas: 2, placement: { max_replicas_per_node: 1 } }),
      agent: service(['agent:/data'], { mode: 'global', ...on('node.role==worker') }),
      east: service(['zone:/data'], on('node.hostname==worker-1')),
      west: service(['zone:/data'], on('node.hostname==worker-2')),
    },
    volumes: { cache: {}, agent: {}, zone: {} },
  },
});

interface Data {
  /** Where the service runs before the upgrade. */
  readonly hosts: readonly string[];
  /** Each has a `file` with the directory's name and the node that wrote it. */
  readonly directories: readonly string[];
}

const IN_NAMED_VOLUMES = {
  app_db: { hosts: ['worker-1'], directories: ['/data', '/shared', '/uploads'] },
  app_reader: { hosts: ['worker-1'], directories: ['/shared'] },
  copies_cache: { hosts: ['worker-1', 'worker-2'], directories: ['/data'] },
  copies_agent: { hosts: ['worker-1', 'worker-2'], directories: ['/data'] },
  copies_east: { hosts: ['worker-1'], directories: ['/data'] },
  copies_west: { hosts: ['worker-2'], directories: ['/data'] },
};
const ALL_DATA: Record<string, Data> = {
  ...IN_NAMED_VOLUMES,
  app_scratch: { hosts: ['worker-1'], directories: ['/anonymous', '/site'] },
  app_nfs: { hosts: ['worker-1'], directories: ['/data'] },
  app_bind: { hosts: ['worker-1'], directories: ['/data'] },
};

/** Upgrades a cluster that runs stacks of an earlier release. The tests share state, and run in order. */
export function describeUpgradeOfData({ commit, client, pinsVolumes }: Origin): void {
  describe(`stacks deployed on ${commit}`, { skip: noLab ?? noHistory(commit) }, () => {
    let original: string[];

    before(async () => {
      await writeProject();
      // A daemon that restarts slowly on a busy machine must not be marked down.
      const initFlags = ['--dispatcher-heartbeat', '20s'];
      lab = await Lab.up({ checkout: checkoutOf(commit), initFlags });
      // With most tasks on worker-1, a scheduler that ignored volumes would choose another node.
      await setAvailability('pause', 'manager', 'worker-2');
      await deploy(client, 'app');
      await writeData('app');
      await prints('app_socket', 'test -S /api.sock; echo bound', ['worker-1: bound']);
      await setAvailability('active', 'worker-2');
      await deploy(client, 'copies');
      await writeData('copies');
      await setAvailability('active', 'manager');
      original = await tasksAndContainers();
    });
    after(async () => {
      await lab?.down();
      await rm(project, { recursive: true });
    });

    test('a rolling upgrade restarts no task, and the managers find every volume', async () => {
      for (const host of lab.hosts) {
        await installOn(lab, host);
        await waitUntilReady(lab);
      }
      await converges(async () => {
        const rows = await swarmctl('volume ls --cluster --format {{.Node}}/{{.Name}}={{.State}}');
        assert.match(rows, /^worker-1\/app_db=owned$/m);
        assert.doesNotMatch(rows, /=(stale|missing|unreachable)/);
      });
      await assertData(ALL_DATA);
      assert.deepEqual(await tasksAndContainers(), original);
    });

    test('deploying the unchanged files restarts no task', async (t) => {
      for (const stack of STACKS) t.diagnostic(await deploy('swarmctl', stack));
      assert.deepEqual(await tasksAndContainers(), original);
    });

    test('forced updates find the data of named volumes', async () => {
      const names = Object.keys(IN_NAMED_VOLUMES);
      for (const name of names) await inTasks(lab, name, 'touch /replaced');
      await Promise.all(names.map((name) => swarmctl(`service update --force ${name}`)));
      await assertData(IN_NAMED_VOLUMES, 'test ! -e /replaced');
    });

    test('a start-first update finds the data of an anonymous volume', async () => {
      await inTasks(lab, 'app_scratch', 'touch /replaced');
      await swarmctl('service update --force --update-order start-first app_scratch');
      const app_scratch = { hosts: ['worker-1'], directories: ['/anonymous'] };
      await assertData({ app_scratch }, 'test ! -e /replaced');
    });

    test('tasks on NFS, a bind, a socket or an anonymous volume leave a drained node', async () => {
      await setAvailability('pause', 'worker-2');
      await setAvailability('drain', 'worker-1');
      await prints('app_nfs', 'cat /data/file', ['manager: /data of worker-1']);
      await prints('app_bind', 'cat /data/file', ['manager: /data of worker-1']);
      await prints('app_socket', 'test -S /api.sock; echo bound', ['manager: bound']);
      await prints('app_scratch', 'cat /site/index.html', ['manager: from the project']);
    });

    test('a replica with a copy per node gets a new copy on its new node', async () => {
      const expected = ['manager: empty', 'worker-2: /data of worker-2'];
      await prints('copies_cache', 'cat /data/file || echo empty', expected);
    });

    if (pinsVolumes) {
      test('a pinned task waits for the drained node', async () => {
        await converges(async () => {
          assert.match(await swarmctl('service ps --no-trunc app_db'), /Pending.*worker-1/);
        });
        await prints('app_db', 'echo running', []);
      });
    } else {
      test('a single replica is still free to leave its volume', () =>
        prints('app_db', 'echo running', ['manager: running']));
    }

    test('tasks that return to the node find their data', async () => {
      await setAvailability('active', 'worker-1', 'worker-2');
      const { app_db, app_reader, copies_agent, copies_east } = IN_NAMED_VOLUMES;
      await assertData({ copies_agent, copies_east, ...(pinsVolumes && { app_db, app_reader }) });
    });
  });
}

async function writeProject(): Promise<void> {
  project = await mkdtemp(join(tmpdir(), 'swarm-upgrade-data-'));
  for (const name of ['uploads', 'site', 'export', 'mounted']) await mkdir(join(project, name));
  await writeFile(join(project, 'site/index.html'), 'from the project\n');
  for (const [stack, file] of Object.entries(composeFiles())) {
    await writeFile(join(project, `${stack}.yaml`), JSON.stringify({ version: '3.8', ...file }));
  }
}

function swarmctl(line: string): Promise<string> {
  return lab.swarmctl(lab.manager, ...line.split(' '));
}

function deploy(client: string, stack: string): Promise<string> {
  return lab.exec(
    lab.manager,
    client,
    'stack',
    'deploy',
    '-c',
    join(project, `${stack}.yaml`),
    stack,
  );
}

async function setAvailability(availability: string, ...hosts: string[]): Promise<void> {
  for (const host of hosts) await swarmctl(`node update --availability ${availability} ${host}`);
}

/** The task IDs also show a replacement that has no container yet. */
async function tasksAndContainers(): Promise<string[]> {
  const services = lines(await swarmctl('service ls -q')).join(' ');
  const tasks = await swarmctl(
    `service ps --format {{.Name}}/{{.ID}}/{{.DesiredState}} ${services}`,
  );
  return [...lines(tasks).sort(), ...(await runningContainers(lab))];
}

/** Writes by `exec`, so that no new task recreates the files. */
async function writeData(stack: string): Promise<void> {
  for (const [name, data] of Object.entries(ALL_DATA)) {
    if (!name.startsWith(`${stack}_`)) continue;
    const write = data.directories.map((path) => `echo ${path} of $NODE >${path}/file`);
    await assertData({ [name]: data }, write.join(';'));
  }
}

/** Runs `prelude` in each task before it reads the files. */
async function assertData(services: Record<string, Data>, prelude = ':'): Promise<void> {
  for (const [name, { hosts, directories }] of Object.entries(services)) {
    const files = directories.map((path) => `${path}/file`).join(' ');
    const expected = hosts.flatMap((host) =>
      directories.map((path) => `${host}: ${path} of ${host}`),
    );
    await prints(name, `${prelude}; cat ${files}`, expected);
  }
}

function prints(name: string, script: string, expected: readonly string[]): Promise<void> {
  return converges(async () => {
    assert.deepEqual({ [name]: await inTasks(lab, name, script) }, { [name]: expected });
  });
}
