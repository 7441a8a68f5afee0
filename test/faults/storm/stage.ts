import type { Api } from '../../bench/support/api.ts';
import { converges } from '../../e2e/lab.ts';
import { GREETER, GREETER_PORT } from './greeter.ts';
import type { Hosts } from './hosts.ts';
import { readStore } from './store.ts';

/** A few tasks behind the routing mesh, TCP and UDP, and behind a virtual address. */
export const SERVICE = 'greet';
export const PUBLISHED_PORT = 7000;
/** A task on each node: from there names and addresses are asked. It answers on a port of its node. */
export const WATCH = 'watch';

const REPLICAS = 3;
const WATCH_PORT = 7001;
const YARD_PORT = 7002;
/** An overlay for services alone, one for everybody, and a bridge network that each host has for itself. */
const [BACK, SHARED, YARD] = ['back', 'shared', 'yard'];

/** Containers that people start by hand, on each host: one on every kind of network. */
const STANDALONE = [
  { network: SHARED, restart: 'always' },
  { network: YARD, restart: 'unless-stopped', port: YARD_PORT },
  { network: 'bridge', restart: 'unless-stopped' },
  { network: 'host', restart: 'always' },
  { network: 'none', restart: 'always' },
];

export const standaloneNames = (host: string): string[] =>
  STANDALONE.map(({ network }) => `${network}-${host}`);

/** Makes the networks, services and containers of a storm, and waits until the services run. */
export async function setStage(hosts: Hosts): Promise<void> {
  const manager = hosts.api(hosts.lab.manager);
  for (const [name, attachable] of [[BACK, false] as const, [SHARED, true] as const]) {
    const spec = { Name: name, Driver: 'overlay', Attachable: attachable };
    await make(manager, '/networks/create', spec);
  }
  const published = { TargetPort: GREETER_PORT, PublishedPort: PUBLISHED_PORT };
  const own = { TargetPort: GREETER_PORT, PublishedPort: WATCH_PORT, PublishMode: 'host' };
  await createService(manager, SERVICE, [BACK], {
    Mode: { Replicated: { Replicas: REPLICAS } },
    EndpointSpec: { Ports: ['tcp', 'udp'].map((Protocol) => ({ Protocol, ...published })) },
  });
  await createService(manager, WATCH, [BACK, SHARED], {
    Mode: { Global: {} },
    EndpointSpec: { Ports: [{ Protocol: 'tcp', ...own }] },
  });
  // A host that runs a task has the image, which `create` does not pull.
  await converges(() => readStore(manager));
  await Promise.all(hosts.names.map((host) => startStandalone(hosts.api(host), host)));
}

/** Removes all that `setStage` made; throws when something of it is held by something else. */
export async function clearStage(hosts: Hosts): Promise<void> {
  const manager = hosts.api(hosts.lab.manager);
  for (const name of [SERVICE, WATCH]) await remove(manager, `/services/${name}`);
  await Promise.all(
    hosts.names.map(async (host) => {
      const api = hosts.api(host);
      for (const name of standaloneNames(host)) await remove(api, `/containers/${name}?force=true`);
      await remove(api, `/networks/${YARD}`);
    }),
  );
  for (const name of [BACK, SHARED]) await remove(manager, `/networks/${name}`);
}

/**
 * Asks until it is there, or runs: on a busy machine a leader may change. What exists already was made
 * by an attempt whose answer was lost.
 */
function make(api: Api, path: string, body?: unknown): Promise<void> {
  return converges(async () => {
    const answer = await api.send('POST', path, { body });
    const isThere = answer.status < 300 || [304, 409].includes(answer.status);
    if (!isThere) throw new Error(`POST ${path}: ${answer.status} ${JSON.stringify(answer.body)}`);
  });
}

/** The same for what is to be gone. */
function remove(api: Api, path: string): Promise<void> {
  return converges(async () => {
    const answer = await api.send('DELETE', path);
    const isGone = answer.status < 300 || answer.status === 404;
    if (!isGone) throw new Error(`DELETE ${path}: ${answer.status} ${JSON.stringify(answer.body)}`);
  });
}

function createService(api: Api, name: string, networks: readonly string[], rest: object) {
  const mounts = [{ Type: 'bind', Source: GREETER.folder, Target: GREETER.folder, ReadOnly: true }];
  return make(api, '/services/create', {
    Name: name,
    TaskTemplate: {
      ContainerSpec: { Image: GREETER.image, Args: GREETER.command, Mounts: mounts },
      Networks: networks.map((Target) => ({ Target })),
    },
    ...rest,
  });
}

async function startStandalone(api: Api, host: string): Promise<void> {
  await make(api, '/networks/create', { Name: YARD });
  for (const { network, restart, port } of STANDALONE) {
    const inner = `${GREETER_PORT}/tcp`;
    const name = `${network}-${host}`;
    await make(api, `/containers/create?name=${name}`, {
      Image: GREETER.image,
      // On the host's own network the port would be that of the service.
      Cmd: network === 'host' ? ['sleep', '1000000'] : GREETER.command,
      ExposedPorts: port ? { [inner]: {} } : {},
      HostConfig: {
        NetworkMode: network,
        RestartPolicy: { Name: restart },
        Binds: network === 'host' ? [] : [`${GREETER.folder}:${GREETER.folder}:ro`],
        PortBindings: port ? { [inner]: [{ HostPort: `${port}` }] } : {},
      },
    });
    await make(api, `/containers/${name}/start`);
  }
}
