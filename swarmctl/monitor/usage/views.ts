import type { Rates } from '../../../common/api/health/usage.ts';
import { binarySize, humanSize } from '../../../common/formats/units.ts';
import type { Column } from '../../output/list.ts';
import type { Readings } from './readings.ts';
import { nodeRows, serviceRows, taskRows, type UsageRow } from './rows.ts';

/** A column of a table that has to fit into a terminal. */
export interface UsageColumn extends Column<UsageRow> {
  /** On the left, and shortened where there is no room. */
  readonly isText?: boolean;
  /** Left out where there is no room. */
  readonly isSpare?: boolean;
}

interface View {
  readonly rows: (readings: Readings) => UsageRow[];
  readonly columns: readonly UsageColumn[];
}

const UNKNOWN = '--';

const column = (key: string, header: string, value: UsageColumn['value']): UsageColumn => {
  return { key, header, value };
};
const text = (...init: Parameters<typeof column>): UsageColumn => {
  return { ...column(...init), isText: true };
};
const rate = (key: string, header: string, of: (rates: Rates) => number): UsageColumn =>
  column(key, header, ({ rates }) => (rates ? humanSize(Math.round(of(rates))) : UNKNOWN));

const ID: UsageColumn = { ...column('ID', 'ID', ({ id }) => id), hidden: true };
const NAME = (header: string) => text('Name', header, ({ name }) => name);
const NODE = text('Node', 'NODE', ({ node }) => node);
const COUNT = (key: string) =>
  column(key, key.toUpperCase(), ({ containers, memory }) =>
    memory === undefined ? UNKNOWN : String(containers),
  );
const CPU = column('CPUPerc', 'CPU %', ({ rates }) => (rates ? percent(rates.cpu) : UNKNOWN));
const CPUS = column('CPUs', 'CPUS', ({ machine }) => String(machine?.cpus ?? UNKNOWN));
const MEMORY = column('MemUsage', 'MEM', ({ memory }) =>
  memory === undefined ? UNKNOWN : binarySize(memory, 3),
);
const MEMORY_SHARE = column('MemPerc', 'MEM %', ({ memory = 0, memorySize }) =>
  memorySize > 0 ? percent(memory / memorySize) : UNKNOWN,
);
const DISK_SHARE = column('DiskPerc', 'DISK %', ({ machine }) =>
  machine?.diskSizeBytes ? percent(machine.diskUsedBytes / machine.diskSizeBytes) : UNKNOWN,
);
const TRANSFERS = [
  rate('NetIn', 'NET IN/S', ({ received }) => received),
  rate('NetOut', 'OUT/S', ({ sent }) => sent),
  rate('DiskRead', 'READ/S', ({ read }) => read),
  rate('DiskWrite', 'WRITE/S', ({ written }) => written),
];

const spare = (one: UsageColumn): UsageColumn => ({ ...one, isSpare: true });

export const VIEWS = {
  nodes: {
    rows: nodeRows,
    columns: [
      ...[ID, NAME('NODE'), CPU, CPUS, spare(MEMORY), MEMORY_SHARE, DISK_SHARE],
      ...[...TRANSFERS, spare(COUNT('Containers'))],
    ],
  },
  services: {
    rows: serviceRows,
    columns: [ID, NAME('SERVICE'), COUNT('Tasks'), CPU, MEMORY, ...TRANSFERS],
  },
  tasks: {
    rows: taskRows,
    columns: [ID, NAME('TASK'), NODE, CPU, MEMORY, spare(MEMORY_SHARE), ...TRANSFERS],
  },
} as const satisfies Record<string, View>;

export type ViewName = keyof typeof VIEWS;

function percent(share: number): string {
  return `${(share * 100).toFixed(1)}%`;
}
