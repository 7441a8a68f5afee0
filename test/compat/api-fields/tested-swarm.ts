import { INIT, SERVICE, SWARM, type Tested, within } from './claim.ts';

/** Fields of the swarm and its objects whose effect no probe observes. */
export const testedInSwarm: Tested = {
  'unit/service-fields/service-fields': {
    'every field affects the container that the agent creates': {
      [SERVICE]: [
        within(
          'TaskTemplate.ContainerSpec',
          'Healthcheck Init OomScoreAdj OpenStdin StopGracePeriod StopSignal',
        ),
        within(
          'TaskTemplate.ContainerSpec',
          'Privileges.AppArmor Privileges.SELinuxContext.Disable',
        ),
        within(
          'TaskTemplate.ContainerSpec',
          'Mounts.BindOptions Mounts.TmpfsOptions Mounts.VolumeOptions',
        ),
        within('TaskTemplate', 'Resources.MemorySwappiness Resources.SwapBytes'),
      ].join(' '),
    },
    'the API returns every field': { [SERVICE]: 'EndpointSpec.Ports.Name' },
  },
  'unit/swarmd/api/streams': {
    'service logs: one frame a line, with the details of its task': {
      'GET /services/{id}/logs': '?details ?follow ?since ?stderr ?stdout ?tail ?timestamps',
      'GET /tasks/{id}/logs': '?details ?follow ?since ?stderr ?stdout ?tail ?timestamps',
    },
  },
  'unit/swarmd/api/objects': {
    'services: create, look up, list': {
      'GET /services': '?filters',
      'GET /services/{id}': '?insertDefaults',
    },
    'services: status counts tasks': { 'GET /services': '?status' },
    'services: update, rollback, removal': { 'POST /services/{id}/update': '?rollback ?version' },
    'services: credentials go along and are kept by an update without any': {
      'POST /services/{id}/update': '?registryAuthFrom',
    },
    'tasks: filters and look-up': { 'GET /tasks': '?filters' },
  },
  'unit/swarmd/api/nodes': {
    'nodes: list, filters, inspect': { 'GET /nodes': '?filters' },
    'nodes: update and removal': {
      'POST /nodes/{id}/update': '?version Name',
      'DELETE /nodes/{id}': '?force',
    },
  },
  'unit/swarmd/api/swarm': {
    'updating needs the version, and rotates what it is asked to': {
      [SWARM]: '?rotateManagerToken ?rotateWorkerToken ?version Labels Name',
    },
    'unlocking answers clearly in every state': { 'POST /swarm/unlock': 'UnlockKey' },
    'leaving asks for force where something would be lost': { 'POST /swarm/leave': '?force' },
  },
  'unit/swarmd/machine/addresses': {
    'addresses: ': {
      [INIT]: 'AdvertiseAddr DataPathAddr ListenAddr',
      'POST /swarm/join': 'AdvertiseAddr DataPathAddr ListenAddr',
    },
  },
  'unit/swarmd/data-path-port': {
    'a node that joins takes the data path port of the swarm': {
      [INIT]: 'DataPathPort',
      'POST /swarm/join': 'RemoteAddrs',
    },
  },
  'unit/manager/single-manager': {
    'pools of the user are used': { [INIT]: 'DefaultAddrPool SubnetSize' },
    'a forced new cluster keeps what there was': { [INIT]: 'ForceNewCluster' },
  },
  'unit/manager/autolock': {
    'autolock goes on, takes another key, and goes off': {
      [SWARM]: '?rotateManagerUnlockKey EncryptionConfig',
    },
  },
  'unit/manager/external-ca': {
    'a manager has an external CA sign for those that join, and for itself': {
      [SWARM]: within('CAConfig.ExternalCAs', 'CACert Protocol URL'),
    },
  },
  'unit/manager/access/ca/security-config': {
    'the manager token makes a manager': { 'POST /swarm/join': 'JoinToken' },
    'certificates are valid as long as the spec says when they are signed': {
      [SWARM]: 'CAConfig.NodeCertExpiry',
    },
  },
  'unit/manager/cluster/cluster-root': {
    'a forced rotation has a new root, which the current one vouches for': {
      [SWARM]: 'CAConfig.ForceRotate',
    },
    'the root of a user is taken with its key, which is in the spec no more': {
      [SWARM]: 'CAConfig.SigningCACert CAConfig.SigningCAKey',
    },
  },
  'unit/manager/cluster/cluster-secrets': {
    'of a secret only the labels change': {
      'POST /secrets/{id}/update': '?version Data Driver Labels Name Templating.Name',
    },
    'configs live as secrets do': {
      'POST /configs/{id}/update': '?version Data Labels Name Templating.Name',
    },
  },
  'unit/manager/nodes/nodes': {
    'a manager that is unreachable can be demoted': { 'POST /nodes/{id}/update': 'Role' },
  },
  'unit/manager/workloads/networks/networks': {
    'containers attach to attachable networks only': { 'POST /networks/create': 'Attachable' },
  },
  'unit/manager/workloads/services/services': {
    'ingress ports need an ingress network': { 'POST /networks/create': 'Ingress' },
    'the networks of each node serve services, with what they can do': {
      'POST /networks/create': 'Scope',
    },
  },
  'unit/manager/nodes/dispatcher/heartbeat-period': {
    'the default replaces a stored heartbeat period that is outside the limits': {
      [SWARM]: 'Dispatcher',
    },
  },
  'unit/manager/workloads/allocator/service': {
    'a service has a virtual IP on each network, the first is .2': {
      [SERVICE]: 'EndpointSpec.Mode Networks.Target TaskTemplate.Networks.Target',
    },
    'a service that got the address it asked for is allocated, however that was written': {
      [SERVICE]: 'Networks.DriverOpts TaskTemplate.Networks.DriverOpts',
    },
    'a port in use is refused by name, in each mode': {
      [SERVICE]: within('EndpointSpec.Ports', 'Protocol PublishMode PublishedPort'),
    },
  },
  'unit/worker/agent/endpoints': {
    'each overlay of a task becomes an endpoint with its service': {
      [SERVICE]: 'Networks.Aliases TaskTemplate.Networks.Aliases',
    },
  },
  'unit/worker/agent/create-body': {
    'host-mode ports are bound on the node, ingress ports are not': {
      [SERVICE]: 'EndpointSpec.Ports.TargetPort',
    },
  },
  'unit/manager/workloads/scheduler/schedule': {
    'reservations add up, and end with their task': {
      [SERVICE]: within(
        'TaskTemplate',
        'Resources.Reservations.MemoryBytes Resources.Reservations.NanoCPUs',
      ),
    },
    'generic resources are claimed by name or by amount': {
      [SERVICE]: within('TaskTemplate', 'Resources.Reservations.GenericResources'),
    },
    'constraints, platforms and plugins': {
      [SERVICE]: within('TaskTemplate', 'Placement.Platforms'),
    },
    'max replicas per node': { [SERVICE]: within('TaskTemplate', 'Placement.MaxReplicas') },
    'preferences spread over branches first, each level in turn': {
      [SERVICE]: within('TaskTemplate', 'Placement.Preferences'),
    },
  },
  'unit/manager/workloads/orchestrator/replicated': {
    'scaling up fills the lowest free slots, scaling down keeps the spread': {
      [SERVICE]: 'Mode.Replicated',
    },
    'a task that fails is replaced in its slot after the delay': {
      [SERVICE]: within('TaskTemplate', 'RestartPolicy.Delay'),
    },
    'the window lets a task that seldom fails go on for ever': {
      [SERVICE]: within('TaskTemplate', 'RestartPolicy.MaxAttempts RestartPolicy.Window'),
    },
    'the history of a slot is bounded': { [SWARM]: 'Orchestration' },
  },
  'unit/manager/workloads/orchestrator/global': {
    'one task on each node, also on those that come later': { [SERVICE]: 'Mode.Global' },
    'a paused node keeps its task and gets no other': { 'POST /nodes/{id}/update': 'Availability' },
    'constraints choose the nodes, and labels that change move the tasks': {
      'POST /nodes/{id}/update': 'Labels',
    },
  },
  'unit/manager/workloads/orchestrator/jobs': {
    'a job completes as often as it is to, some at a time, and no more': {
      [SERVICE]: 'Mode.ReplicatedJob',
    },
    'a global job runs once on every node that can take it': { [SERVICE]: 'Mode.GlobalJob' },
  },
  'unit/manager/workloads/orchestrator/update': {
    'start-first: the old task goes when the new one runs': { [SERVICE]: 'UpdateConfig.Order' },
    'parallelism bounds the slots under way, and 0 takes them all at once': {
      [SERVICE]: 'UpdateConfig.Parallelism',
    },
    'the delay comes between one slot and the next, and the monitor at the end': {
      [SERVICE]: 'UpdateConfig.Delay UpdateConfig.Monitor',
    },
    'with continue, failures stop nothing': { [SERVICE]: 'UpdateConfig.FailureAction' },
    'the ratio of failures that is borne': { [SERVICE]: 'UpdateConfig.MaxFailureRatio' },
    'a rollback that fails is paused, and stays so': { [SERVICE]: 'RollbackConfig' },
  },
  'compat/api-fields/effects': {
    'a forced update replaces the tasks': { [SERVICE]: 'TaskTemplate.ForceUpdate' },
    "a task gets the log driver of its service, or else the swarm's default": {
      [SERVICE]: 'TaskTemplate.LogDriver',
      [SWARM]: 'TaskDefaults',
    },
    "the swarm's Raft settings become the snapshot policy": {
      [SWARM]: 'Raft.LogEntriesForSlowFollowers Raft.SnapshotInterval',
    },
  },
};
