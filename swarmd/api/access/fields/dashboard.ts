// The fields of the dashboard's state stream.
import type { Rows, RowsMessage, StateMessage } from '../../../../common/api/dashboard.ts';
import { CLUSTER_FIELDS } from './cluster.ts';
import { ENGINE_FIELDS, volumeProtection } from './engine.ts';
import { message } from './rules.ts';
import { port } from './specs.ts';
import { fieldsOf } from './table.ts';
import { WORKLOAD_FIELDS } from './workloads.ts';

const address = 'networkId address';

export const DASHBOARD_FIELDS = fieldsOf<Rows & { other: Exclude<StateMessage, RowsMessage> }>()({
  nodes:
    'id name role availability state isDraining address manager version cpus memoryBytes labels',
  services: {
    $: `id name stack image mode running desired completed progress upToDate isStopped canRollBack updatedAt
      networkIds isSleeping routes`,
    autoscale: 'min max',
    canary: 'id share awaitsPromotion',
    update: { $: 'state', message },
    vips: address,
    ports: port,
  },
  stacks: WORKLOAD_FIELDS.stack,
  jobs: WORKLOAD_FIELDS.job,
  networks: {
    $: 'id name stack driver subnets isIngress isInternal isEncrypted',
    nodes: 'id addresses',
  },
  claims: 'id volume nodeId owners formerOwners state generation users',
  protections: volumeProtection,
  moves: ENGINE_FIELDS.volumeMove,
  tasks: {
    $: 'id serviceId slot nodeId state desiredState isCanary since containerId',
    sidecars: 'name containerId',
    error: message,
    addresses: address,
  },
  other: {
    $: 'type nodeId at memory',
    diagnosis: CLUSTER_FIELDS.diagnosis,
    node: 'cpu memoryBytes diskUsedBytes diskSizeBytes',
    error: message,
    tasks: { '*': 'cpu memoryBytes' },
  },
});
