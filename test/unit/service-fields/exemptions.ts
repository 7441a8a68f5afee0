/** Field paths, or prefixes of them, each with the reason why a layer does not handle it. */
export type Exemptions = Readonly<Record<string, string>>;

const CONTAINER = 'task.container';

/** Exempt from every check. */
export const NOT_IN_API: Exemptions = {
  'annotations.indices': 'internal',
  'networks.addresses': 'only for the attachments of standalone containers',
  'task.networks.addresses': 'only for the attachments of standalone containers',
  'task.attachment': 'the runtime of standalone containers',
  'task.generic': 'plugin runtimes are rejected',
  'routing.routes.cert.id': 'resolved by admission',
  'routing.routes.basicAuth.id': 'resolved by admission',
  'task.resourceReferences': 'internal',
  [`${CONTAINER}.pullOptions`]: 'set from X-Registry-Auth, and never returned',
};

export const NOT_IN_CREATE_BODY: Exemptions = {
  replicated: 'read by the orchestrator',
  global: 'read by the orchestrator',
  replicatedJob: 'read by the orchestrator',
  globalJob: 'read by the orchestrator',
  update: 'read by the orchestrator',
  rollback: 'read by the orchestrator',
  'task.sidecars': 'created by worker/agent/container/sidecars.ts',
  'task.restart': 'read by the orchestrator',
  'task.forceUpdate': 'read by the orchestrator',
  'task.placement': 'read by the scheduler',
  'task.resources.reservations': 'read by the scheduler',
  networks: 'read by the allocator',
  'task.networks': 'read by the allocator',
  endpoint: 'read by the allocator',
  canary: 'read by the canary controller',
  autoscale: 'read by the autoscaler',
  routing: 'read by the entry nodes',
  annotations: 'copied to the task by the orchestrator',
  'task.logDriver': 'copied to the task by the orchestrator',
  [`${CONTAINER}.secrets`]: 'mounted by worker/agent/container/files.ts',
  [`${CONTAINER}.configs`]: 'mounted by worker/agent/container/files.ts',
  [`${CONTAINER}.isolation`]: 'Windows only',
  [`${CONTAINER}.privileges.credentialSpec`]: 'Windows only',
  [`${CONTAINER}.privileges.selinuxContext.user`]: 'no SELinux support; the manager warns',
  [`${CONTAINER}.privileges.selinuxContext.role`]: 'no SELinux support; the manager warns',
  [`${CONTAINER}.privileges.selinuxContext.type`]: 'no SELinux support; the manager warns',
  [`${CONTAINER}.privileges.selinuxContext.level`]: 'no SELinux support; the manager warns',
  [`${CONTAINER}.mounts.consistency`]: 'no meaning on Linux',
  'task.resources.limits.generic': 'generic resources can only be reserved',
};

const API_ONLY = 'no flag: set through the API or the Docker CLI';

export const NOT_IN_CLI: Exemptions = {
  networks: 'deprecated in favour of task.networks',
  'task.sidecars': 'no flag: set through a Compose file or the API',
  'task.placement.platforms': "taken from the image's manifest",
  'task.resources.limits.generic': 'generic resources can only be reserved',
  'task.resources.reservations.generic.named': 'a service reserves a count, never a name',
  [`${CONTAINER}.isolation`]: 'Windows only',
  [`${CONTAINER}.configs.runtime`]: 'Windows only',
  [`${CONTAINER}.privileges.credentialSpec`]: 'Windows only',
  [`${CONTAINER}.privileges.seccomp.profile`]: 'read from the file of --security-opt seccomp=FILE',
  [`${CONTAINER}.openStdin`]: API_ONLY,
};

export const NOT_IN_CLI_CREATE: Exemptions = { 'task.forceUpdate': 'only updates can be forced' };

export const NOT_IN_CLI_UPDATE: Exemptions = {
  'annotations.name': 'a service cannot be renamed',
  global: 'the mode cannot change',
  globalJob: 'the mode cannot change',
};
