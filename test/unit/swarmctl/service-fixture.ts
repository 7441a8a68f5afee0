import { secondsAgo, TEN_MONTHS } from './cases.ts';

export const DIGEST = `sha256:${'d'.repeat(64)}`;
export const created = { status: 201, json: { ID: 'svc1' } };
export const spec = {
  Name: 'web',
  Labels: { a: 'b' },
  TaskTemplate: {
    ContainerSpec: { Image: 'nginx:1', Env: ['A=1', 'B=2'] },
    Networks: [{ Target: 'net1' }],
    ForceUpdate: 3,
  },
  Mode: { Replicated: { Replicas: 2 } },
  EndpointSpec: {
    Mode: 'vip',
    Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }],
  },
};
export const service = {
  ID: 'svc1svc1svc1svc1',
  Version: { Index: 7 },
  Spec: spec,
  Endpoint: { Ports: spec.EndpointSpec.Ports },
  ServiceStatus: { RunningTasks: 1, DesiredTasks: 2 },
};

const createdAt = new Date(secondsAgo(TEN_MONTHS) * 1000).toISOString();
/** Of that service; `state` is the current one, and `more` what its status has besides. */
export const task = (ID: string, Slot: number, state: string, more: object = {}) => ({
  ID: ID.repeat(25),
  ServiceID: service.ID,
  NodeID: 'n1',
  Slot,
  CreatedAt: createdAt,
  DesiredState: state === 'running' ? 'running' : 'shutdown',
  Spec: { ContainerSpec: { Image: `nginx:1@${DIGEST}` } },
  Status: { Timestamp: createdAt, State: state, Message: '', ...more },
});
/** How far an image is on its way to a node. */
export const ARRIVAL = `preparing (212 of 480 MB, from ${'2'.repeat(25)})`;
