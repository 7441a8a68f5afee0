// Rows of the state stream, for tests of the page's state.
import type { NodeRow, RowsMessage, ServiceRow, TaskRow } from '../../../common/api/dashboard.ts';

export function nodeRow(id: string, fields: Partial<NodeRow> = {}): NodeRow {
  return {
    id,
    name: id,
    role: 'worker',
    availability: 'active',
    state: 'ready',
    isDraining: false,
    address: '192.0.2.1',
    version: '1',
    cpus: 2,
    memoryBytes: 2 ** 30,
    labels: {},
    ...fields,
  };
}

export function serviceRow(id: string, fields: Partial<ServiceRow> = {}): ServiceRow {
  return {
    id,
    name: id,
    image: 'app',
    mode: 'replicated',
    running: 1,
    desired: 1,
    completed: 0,
    progress: 'running',
    upToDate: 1,
    canRollBack: false,
    updatedAt: '',
    networkIds: [],
    vips: [],
    ports: [],
    routes: [],
    ...fields,
  };
}

export function taskRow(id: string, fields: Partial<TaskRow> = {}): TaskRow {
  return {
    id,
    serviceId: 'web',
    slot: 1,
    nodeId: 'a',
    state: 'running',
    desiredState: 'running',
    since: '',
    addresses: [],
    ...fields,
  };
}

export function upsert(table: RowsMessage['table'], ...rows: { id: string }[]): RowsMessage {
  return {
    type: 'rows',
    table,
    rows: Object.fromEntries(rows.map((row) => [row.id, row])),
  } as RowsMessage;
}
