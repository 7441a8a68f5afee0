import type { Case } from '../request.ts';
import { containerCases } from './containers.ts';
import { nodeFilterCases, swarmFilterCases } from './filters.ts';
import { nodeObjectCases, swarmObjectCases } from './objects.ts';
import { nodeRouteCases, swarmRouteCases } from './routes.ts';
import { serviceCases } from './services.ts';
import { updateCases } from './updates.ts';

const Labels = { a: 'b' };

/** What other requests refer to. */
const sharedInSwarm: Case = {
  name: 'shared objects of the swarm',
  isShared: true,
  steps: [
    {
      method: 'GET',
      path: '/nodes',
      query: { filters: '{"role":["manager"]}' },
      save: { node: '0.ID' },
    },
    created('/secrets', { Name: 'shared-secret', Data: 'YQ==', Labels }, { secret: 'ID' }),
    created('/configs', { Name: 'shared-config', Data: 'YQ==', Labels }, { config: 'ID' }),
    created('/networks', { Name: 'shared-overlay', Driver: 'overlay', Labels }),
    created('/services', {
      Name: 'shared-service',
      Labels,
      TaskTemplate: { ContainerSpec: { Image: 'busybox:latest' } },
      Mode: { Replicated: { Replicas: 0 } },
    }),
  ],
};

const sharedOnNode: Case = {
  name: 'shared objects of the node',
  isShared: true,
  steps: [
    created('/volumes', { Name: 'shared-volume', Labels }),
    created('/networks', {
      Name: 'shared-bridge',
      Driver: 'bridge',
      IPAM: { Config: [{ Subnet: '192.0.2.0/24' }] },
      Labels,
    }),
    created('/networks', {
      Name: 'shared-settings',
      ConfigOnly: true,
      IPAM: { Config: [{ Subnet: '198.51.100.0/24' }] },
      Options: { 'com.docker.network.driver.mtu': '1400' },
      Labels,
    }),
    {
      ...created('/containers', {
        Image: 'busybox:latest',
        Cmd: ['true'],
        ExposedPorts: { '80/tcp': {} },
        HostConfig: { Binds: ['shared-volume:/data'] },
        Labels,
      }),
      query: { name: 'shared-container' },
    },
  ],
};

/** The swarm's own: they can be answered without containers and networks of a node. */
export const swarmCases: readonly Case[] = [
  sharedInSwarm,
  ...swarmRouteCases,
  ...swarmFilterCases,
  ...swarmObjectCases,
  ...serviceCases,
  ...updateCases,
  removalOf('services/shared-service', 'secrets/shared-secret', 'configs/shared-config'),
  removalOf('networks/shared-overlay'),
];

export const nodeCases: readonly Case[] = [
  sharedOnNode,
  ...['/info', '/version', '/swarm', '/system/df', '/_ping'].map((path) => ({
    name: `GET ${path}`,
    isShape: true,
    steps: [{ method: 'GET', path }],
  })),
  ...nodeRouteCases,
  ...nodeFilterCases,
  ...nodeObjectCases,
  ...containerCases,
  removalOf('containers/shared-container', 'volumes/shared-volume'),
  removalOf('networks/shared-bridge', 'networks/shared-settings'),
];

/** So that the next run finds none of them. */
function removalOf(...objects: string[]): Case {
  return {
    name: `removal of ${objects.join(', ')}`,
    isShared: true,
    steps: objects.map((object) => ({ method: 'DELETE', path: `/${object}` })),
  };
}

function created(kind: string, body: object, save: Record<string, string> = {}) {
  return { method: 'POST', path: `${kind}/create`, body, save };
}
