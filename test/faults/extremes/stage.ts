import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { Api } from '../../bench/support/api.ts';
import { CLIENT_ADDRESS, converges, image, type Lab } from '../../e2e/lab.ts';
import { merged, type Parts } from './mutations.ts';
import { containerSpec, serviceSpec } from './routes.ts';
import { DATA, FIXTURE, type Fixtures, type Sample, SUBJECT, UNSCHEDULABLE } from './sample.ts';

interface Versioned {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: Record<string, unknown>;
  readonly RootRotationInProgress?: boolean;
}

/** Where one request goes, and what follows if it is accepted. */
export interface Target {
  /** The runner picks one. */
  readonly apis: readonly Api[];
  readonly path: string;
  /** Parts that depend on the state of the swarm; a sample overrides them. */
  readonly parts?: Parts;
  /** Sent instead of JSON. */
  readonly archive?: Buffer;
  /** Lets an accepted request take effect, reads the result back, and undoes it. */
  settle(answer: Record<string, string>, sample: Sample): Promise<void>;
}

/** A lab of three managers and one worker, with the objects that samples refer to. */
export class Stage {
  readonly lab: Lab;
  readonly managers: readonly Api[];
  /** Engine routes go to the first leader: if it stalls, there is an election. */
  readonly leader: Api;
  readonly cluster: Api;
  readonly #worker: Api;
  #containerId = '';
  /** The state of the fixture container when it was new. */
  #pristine = '';
  /** Of the fixture service; '' while there is none. */
  #serviceMode = '';
  #archive: Buffer = Buffer.alloc(0);
  fixtures!: Fixtures;

  constructor(lab: Lab) {
    const apis = [...lab.apis().values()];
    this.lab = lab;
    this.managers = apis.slice(0, 3);
    this.leader = apis[0] as Api;
    this.#worker = apis[3] as Api;
    this.cluster = new Api(lab.file(lab.manager, 'run/swarm/cluster.sock'));
  }

  async prepare(): Promise<void> {
    const { lab, leader } = this;
    await this.cluster.call('POST', `/images/create?fromImage=${image('busybox')}`);
    const create = async (kind: string, spec: object) =>
      (await leader.call<Versioned>('POST', `/${kind}/create`, { ...spec, Name: FIXTURE })).ID;
    this.fixtures = {
      image: image('busybox'),
      address: CLIENT_ADDRESS,
      manager: lab.address(lab.manager),
      joinToken: await lab.swarmctl(lab.manager, 'join-token', '-q', 'worker'),
      secretId: await create('secrets', { Data: DATA }),
      configId: await create('configs', { Data: DATA }),
    };
    const IPAM = { Config: [{ Subnet: '10.98.0.0/24' }] };
    await create('networks', { Driver: 'overlay', Attachable: true, IPAM });
    await this.#replaceContainer();
    const tar = pack();
    tar.entry({ name: 'Dockerfile' }, 'FROM scratch AS last\nARG key1000\nENV KEY=$key1000\n');
    tar.finalize();
    this.#archive = await buffer(tar);
  }

  close(): void {
    for (const api of [...this.managers, this.#worker, this.cluster]) api.close();
  }

  async target(route: string, parts: Parts): Promise<Target> {
    const [, kind = '', action = ''] = /^\/(\w+).*?(\w*)$/.exec(route) ?? [];
    if (kind === 'swarm' && action !== 'update') return this.#membership(route);
    if (route.startsWith('/containers/:name') || action === 'connect') return this.#change(route);
    if (action === 'update') return this.#update(kind, parts);
    if (['build', 'commit', 'images'].includes(kind)) return this.#image(route);
    if (kind === 'stacks') return this.#stack(route);
    const isStored = ['services', 'secrets', 'configs'].includes(kind);
    return {
      apis: isStored ? this.managers : [this.leader, this.cluster],
      path: route,
      settle: async ({ ID, Id, Name }, { isInert }) => {
        const id = ID ?? Id ?? Name ?? '';
        const api = isStored ? this.leader : this.cluster;
        const path = `/${kind}/${encodeURI(id)}`;
        try {
          if (kind === 'containers' && !isInert) await api.send('POST', `${path}/start`);
          if (kind === 'networks') await this.#use(id);
          if (kind === 'services') await this.#tasksOf(id);
          await api.call('GET', kind === 'containers' ? `${path}/json` : path);
        } finally {
          await converges(() => api.call('DELETE', `${path}?force=1&v=1`));
          if (kind === 'services') await this.#noTasks();
        }
      },
    };
  }

  #stack(route: string): Target {
    const path = `/stacks/${SUBJECT}`;
    return {
      apis: this.managers,
      path: route.replace(':name', SUBJECT),
      settle: async () => {
        try {
          await this.leader.call('GET', path);
          await this.leader.call('GET', `${path}/revisions`);
        } finally {
          await this.leader.call('DELETE', path);
        }
      },
    };
  }

  async #update(kind: string, { body }: Parts): Promise<Target> {
    const { leader } = this;
    if (kind === 'services') await this.#provideService(body?.['Mode']);
    const name = kind === 'nodes' ? await this.#workerId() : FIXTURE;
    const path = kind === 'swarm' ? '/swarm' : `/${kind}/${name}`;
    const read = () => leader.call<Versioned>('GET', path);
    const before = await read();
    return {
      apis: this.managers,
      path: `${path}/update`,
      parts: { query: { version: before.Version.Index } },
      settle: async () => {
        if (kind === 'services') {
          await this.#tasksOf(before.ID);
          this.#serviceMode = '';
          await leader.call('DELETE', `/services/${before.ID}`);
          return this.#noTasks();
        }
        await converges(async () => {
          const { Version, Spec, RootRotationInProgress } = await read();
          assert.ok(!RootRotationInProgress);
          // Changing the counter back would rotate once more.
          const { ForceRotate } = (Spec['CAConfig'] ?? {}) as { ForceRotate?: number };
          const spec = merged(before.Spec, kind === 'swarm' ? { CAConfig: { ForceRotate } } : {});
          await leader.call('POST', `${path}/update?version=${Version.Index}`, spec);
        });
      },
    };
  }

  /** A service to update, in the mode of the update: the mode cannot change. */
  async #provideService(wanted: unknown): Promise<void> {
    const [mode = 'Replicated'] = Object.keys(wanted ?? {});
    if (mode === this.#serviceMode) return;
    const pending = { TaskTemplate: { Placement: UNSCHEDULABLE }, Mode: { [mode]: {} } };
    const spec = merged<object>(serviceSpec(this.fixtures, FIXTURE), pending);
    await this.leader.send('DELETE', `/services/${FIXTURE}`);
    await this.leader.call('POST', '/services/create', spec);
    this.#serviceMode = mode;
  }

  /** Of the running fixture container. */
  #change(route: string): Target {
    const path = `/containers/${this.#containerId}`;
    return {
      apis: [this.leader],
      path: route.replace(':name', this.#containerId).replace(':id', FIXTURE),
      settle: async ({ Id }) => {
        await this.leader.call('GET', `${path}/json`);
        if (Id) await this.leader.send('POST', `/exec/${Id}/start`, { body: { Detach: true } });
        else if (!route.endsWith('update')) await this.#replaceContainer();
        else await this.#resetContainer();
      },
    };
  }

  /** Most updates change nothing; a new container each time would double the run. */
  async #resetContainer(): Promise<void> {
    if ((await this.#containerState()) !== this.#pristine) await this.#replaceContainer();
  }

  async #containerState(): Promise<string> {
    type Details = { HostConfig: object; State: { Status: string } };
    const path = `/containers/${this.#containerId}/json`;
    const { HostConfig, State } = await this.leader.call<Details>('GET', path);
    return JSON.stringify([HostConfig, State.Status]);
  }

  async #replaceContainer(): Promise<void> {
    const { leader } = this;
    if (this.#containerId) await leader.call('DELETE', `/containers/${this.#containerId}?force=1`);
    const spec = { ...containerSpec(this.fixtures), HostConfig: { IpcMode: 'shareable' } };
    const { Id } = await leader.call<{ Id: string }>(
      'POST',
      `/containers/create?name=${FIXTURE}`,
      spec,
    );
    this.#containerId = Id;
    await leader.call('POST', `/containers/${Id}/start`);
    this.#pristine = await this.#containerState();
  }

  #image(route: string): Target {
    const { leader, fixtures } = this;
    return {
      apis: [leader],
      path: route.replace('*', `${fixtures.image}/tag`),
      ...(route === '/commit' ? {} : { archive: this.#archive }),
      settle: async () => {
        type Summary = { Id: string; RepoTags: string[] | null };
        for (const { Id, RepoTags } of await leader.call<Summary[]>('GET', '/images/json')) {
          const tags = RepoTags ?? [];
          const others = tags.filter((tag) => tag !== `${fixtures.image}:latest`);
          for (const name of tags.length > 0 ? others : [Id])
            await leader.call('DELETE', `/images/${name}`);
        }
      },
    };
  }

  /** Joining and initialising, by the worker after it has left. */
  async #membership(path: string): Promise<Target> {
    const leave = async () => {
      const id = await this.#workerId();
      await this.#worker.send('POST', '/swarm/leave?force=1');
      if (id) await this.leader.send('DELETE', `/nodes/${id}?force=1`);
    };
    await leave();
    const settle = async () => {
      if (path.endsWith('init')) await this.#worker.call('GET', '/swarm');
      await leave();
    };
    return { apis: [this.#worker], path, settle };
  }

  async #workerId(): Promise<string> {
    return (await this.#worker.call<{ Swarm: { NodeID: string } }>('GET', '/info')).Swarm.NodeID;
  }

  /** A network has no devices until a container is on it. */
  async #use(network: string): Promise<void> {
    const body = { Container: this.#containerId };
    const { status } = await this.leader.send('POST', `/networks/${network}/connect`, { body });
    if (status === 200) await this.leader.call('POST', `/networks/${network}/disconnect`, body);
  }

  /** Waits until the service has the tasks that it wants, and one of them has got as far as it can. */
  async #tasksOf(id: string): Promise<void> {
    type Service = {
      Spec: { Mode: { ReplicatedJob?: { TotalCompletions: number } } };
      ServiceStatus: { DesiredTasks: number };
    };
    type Task = { Status: { State: string; Err?: string } };
    await converges(async () => {
      const query = `status=1&filters={"id":["${id}"]}`;
      const [service] = await this.leader.call<Service[]>('GET', `/services?${query}`);
      // A job's DesiredTasks is its concurrency, even if it needs fewer completions.
      const completions = service?.Spec.Mode.ReplicatedJob?.TotalCompletions ?? Infinity;
      const wanted = Math.min(service?.ServiceStatus.DesiredTasks ?? 0, completions);
      if (wanted > 1) return assert.ok((await this.#taskCount()) >= wanted, 'tasks are missing');
      const tasks = await this.leader.call<Task[]>('GET', `/tasks?filters={"service":["${id}"]}`);
      const isFar = ({ Status }: Task) => Status.Err || FAR_STATES.includes(Status.State);
      assert.ok(
        wanted === 0 || tasks.some(isFar),
        `tasks are ${tasks.map(({ Status }) => Status.State)}`,
      );
    });
  }

  async #noTasks(): Promise<void> {
    await converges(async () =>
      assert.ok((await this.#taskCount()) <= LEFTOVER_TASKS, 'tasks are not removed'),
    );
  }

  async #taskCount(): Promise<number> {
    const metrics = await this.leader.call<string>('GET', '/metrics');
    return Number(/^swarm_store_objects\{kind="task"\} (\d+)$/m.exec(metrics)?.[1] ?? 0);
  }
}

/** A container with a health check is `starting` for as long as its intervals say. */
const FAR_STATES = ['starting', 'running', 'complete', 'failed', 'rejected'];
/** Tasks that are still shutting down need not hold up the next request. */
const LEFTOVER_TASKS = 8;
