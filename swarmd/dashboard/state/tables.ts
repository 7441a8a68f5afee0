// The tables of the state stream: their keys, their rows, and the store changes that affect them.
import type { Rows, Table } from '../../../common/api/dashboard.ts';
import {
  type Kind,
  type ManagerApi,
  type ObjectTypes,
  type ReadTx,
  type StoreChange,
  stackNames,
  stackOf,
} from '../../../manager/index.ts';
import { volumeMoveToApi } from '../../api/convert/data/volume-move.ts';
import { isProtected, protectionToApi } from '../../api/convert/data/volume-protection.ts';
import { jobToApi } from '../../api/convert/services/job.ts';
import { readStack, type StackSource } from '../../api/routes/stacks/watch.ts';
import { claimRow, networkRow, nodeRow, serviceRow, taskRow } from './rows.ts';

export interface RowSource extends StackSource {
  readonly manager: StackSource['manager'] & Pick<ManagerApi, 'members'>;
}

export interface Reading<Row> {
  /** Undefined if the object is gone. */
  readonly row: Row | undefined;
  /** The row may change without a commit. */
  readonly isVolatile?: boolean;
}

interface TableSource<Row> {
  keys(tx: ReadTx): string[];
  read(source: RowSource, key: string): Reading<Row> | Promise<Reading<Row>>;
}

/** In the order in which they are sent: tasks are the most numerous, and no first page needs them. */
export const TABLES: { readonly [T in Table]: TableSource<Rows[T]> } = {
  nodes: {
    keys: (tx) => idsOf(tx, 'node'),
    read({ manager }, id) {
      const node = manager.readLocal((tx) => tx.get('node', id));
      const row = node && nodeRow(node, manager.members());
      return { row, isVolatile: row?.manager !== undefined };
    },
  },
  services: ofKind('service', serviceRow),
  stacks: {
    keys: stackNames,
    async read(source, name) {
      const status = await readStack(source, name);
      return { row: status?.object, isVolatile: Number.isFinite(status?.changesAt) };
    },
  },
  jobs: {
    ...ofKind('service', (tx, service) => service.jobStatus && jobToApi(tx, service)),
    keys: (tx) => [...tx.all('service')].flatMap(({ id, jobStatus }) => (jobStatus ? [id] : [])),
  },
  networks: ofKind('network', networkRow),
  claims: ofKind('claim', claimRow),
  protections: {
    keys: (tx) => idsOf(tx, 'protection'),
    read({ manager, clock }, volume) {
      const row = manager.readLocal((tx) => protectionToApi(tx, volume, clock.now()));
      return {
        row: isProtected(row) ? row : undefined,
        isVolatile: row.Standby?.Overdue === false,
      };
    },
  },
  moves: ofKind('move', volumeMoveToApi),
  tasks: ofKind('task', (_tx, task) => taskRow(task)),
};

/** Calls `mark` for each row that `change` may have altered; without a key, for a whole table. */
export function markAffected(
  change: StoreChange,
  mark: (table: Table, key?: string) => void,
): void {
  const { id } = change.object;
  for (const object of change.type === 'update' ? [change.old, change.object] : [change.object]) {
    const stack = stackOf(change.kind, object);
    if (stack) mark('stacks', stack);
  }
  switch (change.kind) {
    case 'task':
      mark('tasks', id);
      if (change.object.serviceId) mark('services', change.object.serviceId);
      if (change.object.jobIteration) mark('jobs', change.object.serviceId);
      break;
    case 'service':
      mark('services', id);
      if (change.object.jobStatus) mark('jobs', id);
      break;
    case 'node':
      mark('nodes', id);
      for (const node of change.type === 'update' ? [change.old, change.object] : [change.object]) {
        for (const { network } of node.attachments) if (network) mark('networks', network.id);
      }
      break;
    case 'cluster': {
      const encryption = ({ dataPath }: typeof change.object) => dataPath?.mode?.encryption;
      if (change.type === 'update' && encryption(change.old) !== encryption(change.object))
        mark('networks');
      break;
    }
    case 'stack':
      mark('stacks', change.object.spec?.annotations?.name ?? '');
      break;
    case 'network':
    case 'claim':
    case 'protection':
    case 'move':
      mark(`${change.kind}s`, id);
      break;
  }
}

function ofKind<K extends Kind, Row>(
  kind: K,
  toRow: (tx: ReadTx, object: ObjectTypes[K]) => Row | undefined,
): TableSource<Row> {
  return {
    keys: (tx) => idsOf(tx, kind),
    read: ({ manager }, id) =>
      manager.readLocal((tx) => {
        const object = tx.get(kind, id);
        return { row: object && toRow(tx, object) };
      }),
  };
}

function idsOf(tx: ReadTx, kind: Kind): string[] {
  return Array.from(tx.all(kind), ({ id }) => id);
}
