import assert from 'node:assert/strict';
import http from 'node:http';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Caller, Role } from '../../../../../common/api/access/roles.ts';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { unhealthyText } from '../../../../../common/workloads/tasks/errors.ts';
import { Task } from '../../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { setCaller } from '../../../../../swarmd/api/access/caller.ts';
import { Listener, type RequestListener } from '../../../../../swarmd/api/listener.ts';
import { onEnd, tempDir } from '../../../../support/cleanup.ts';
import { testCluster } from '../../cluster-api/cluster.ts';
import { NODE_ID } from '../bench.ts';
import { textOf } from '../served.ts';

export const CANARY = 'hidden-canary';
export type World = Awaited<ReturnType<typeof world>>;
export type Api = 'node' | 'cluster';

export const user = (Role: Role): Caller => ({ Name: 'ann', Role, Stacks: ['a'], Via: 'token' });
export const inStack = (stack: string) => ({ [STACK_LABEL]: stack });

export function serviceSpec(
  stack: string,
  name: string,
  container: object = {},
  task: object = {},
) {
  const ContainerSpec = { Image: 'alpine', Env: [`KEY=${CANARY}`], ...container };
  return {
    Name: `${stack}_${name}`,
    Labels: inStack(stack),
    TaskTemplate: { ContainerSpec, ...task },
  };
}

/** Stacks `a` and `b`, each with one object of every kind, behind sockets whose caller a test chooses. */
export async function world(t: TestContext) {
  const cluster = await testCluster(t);
  const { manager } = cluster;
  const directory = await tempDir(t);
  const sockets = { node: join(directory, 'node'), cluster: join(directory, 'cluster') };
  let caller: Caller | undefined;
  const routes: Record<Api, RequestListener> = {
    node: (request, response) => manager.app.routing(request, response),
    cluster: cluster.api.route,
  };
  for (const api of ['node', 'cluster'] as const) {
    const route: RequestListener = (request, response) => {
      if (caller) setCaller(request, caller);
      routes[api](request, response);
    };
    const listener = new Listener(route, { kind: 'unix', path: sockets[api] });
    await listener.start();
    onEnd(t, () => listener.stop());
  }

  async function root(path: string, body: object) {
    const { status, json, text } = await manager.call('POST', path, body);
    assert.ok(status < 300, `${path}: ${text}`);
    return json;
  }

  /** A service with a failed task, its container and an exec. */
  async function workload(spec: ReturnType<typeof serviceSpec>) {
    const { ID: serviceId } = await root('/services/create', spec);
    const stored = manager.control.store.view((tx) => tx.get('service', serviceId)?.spec);
    const id = spec.Name.replace('_', '').padEnd(25, '0');
    const task = Task.fromPartial({
      id,
      serviceId,
      slot: 1,
      nodeId: NODE_ID,
      spec: stored?.task,
      serviceAnnotations: stored?.annotations,
      status: { state: TaskState.FAILED, err: unhealthyText({ exitCode: 1, output: CANARY }) },
    });
    await manager.control.store.update((tx) => tx.create('task', task));
    const container = `${spec.Name}.1.${id}`;
    // The container of stack `b` claims to be of `a`, as an image's label could.
    const Labels = { 'com.docker.swarm.task.id': id, ...inStack('a') };
    const HostConfig = { LogConfig: { Type: 'splunk', Config: { 'splunk-token': CANARY } } };
    const body = { Image: 'alpine', Cmd: ['cat'], Env: [`KEY=${CANARY}`], Labels, HostConfig };
    await manager.node.engine.create(body, { name: container });
    const exec = await manager.node.engine.execCreate(container, { Cmd: ['echo', CANARY] });
    return { service: spec.Name, job: spec.Name, task: id, container, exec };
  }

  async function stack(name: string): Promise<Record<string, string>> {
    const [Labels, Data] = [inStack(name), btoa(CANARY)];
    const [secret, config, network] = [`${name}_secret`, `${name}_config`, `${name}_net`];
    await root('/secrets/create', { Name: secret, Labels, Data });
    await root('/configs/create', { Name: config, Labels, Data });
    await root('/networks/create', { Name: network, Labels, Driver: 'overlay' });
    const volume = `${name}_nfs`;
    await root('/volumes/create', { Name: volume, Labels, DriverOpts: { o: CANARY } });
    const task = {
      LogDriver: { Name: 'json-file', Options: { tag: CANARY } },
      Networks: [{ Target: network, Aliases: [`${name}db`] }],
    };
    const running = await workload(serviceSpec(name, 'web', {}, task));
    return { ...running, stack: name, secret, config, network, volume, image: 'alpine' };
  }

  return {
    ...cluster,
    sockets,
    root,
    workload,
    objects: { a: await stack('a'), b: await stack('b') },
    actAs(who: Caller | undefined) {
      caller = who;
    },
    /** Of a stream that stays open, only the status is read. */
    send(api: Api, method: string, path: string, body?: object, isUpgrade = false) {
      const headers = {
        'content-type': 'application/json',
        ...(isUpgrade ? { connection: 'Upgrade', upgrade: 'tcp' } : {}),
      };
      const request = http.request({
        socketPath: sockets[api],
        method,
        path,
        headers,
        agent: isUpgrade ? false : undefined,
      });
      request.end(body && JSON.stringify(body));
      return new Promise<{ status: number; text: string }>((resolve, reject) => {
        request.on('error', reject);
        request.on('upgrade', (_response, socket) => {
          socket.destroy();
          resolve({ status: 101, text: '' });
        });
        request.on('response', (response) => {
          const status = response.statusCode ?? 0;
          if (!/vnd\.docker/.test(response.headers['content-type'] ?? '')) {
            textOf(response).then((text) => resolve({ status, text }), reject);
            return;
          }
          response.on('error', () => {}).destroy();
          resolve({ status, text: '' });
        });
      });
    },
  };
}

/** The nodes of a world start at an older feature level. */
export async function upgradeNodes({
  control,
}: Awaited<ReturnType<typeof world>>['manager']): Promise<void> {
  await control.store.update((tx) => {
    for (const node of [...tx.all('node')]) {
      const description = node.description && { ...node.description, featureLevel: 3 };
      tx.update('node', { ...node, description });
    }
  });
}
