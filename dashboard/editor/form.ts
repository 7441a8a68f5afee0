// The service editor's input, as the user typed it.
import type { Resources, ServiceSpec } from '../../common/api/docker/objects.ts';
import { splitPair } from '../../common/base/text.ts';
import { splitReference } from '../../common/docker/images/reference.ts';
import { ROUTES_LABEL, splitRoutes } from '../../common/edge/routes/route.ts';
import { exactSize } from '../../common/formats/units.ts';

export const RESOURCE_FIELDS = [
  { key: 'limitCpu', label: 'CPU limit', group: 'Limits', field: 'NanoCPUs' },
  { key: 'limitMemory', label: 'Memory limit', group: 'Limits', field: 'MemoryBytes' },
  { key: 'reserveCpu', label: 'CPU reservation', group: 'Reservations', field: 'NanoCPUs' },
  {
    key: 'reserveMemory',
    label: 'Memory reservation',
    group: 'Reservations',
    field: 'MemoryBytes',
  },
] as const;

export type TextKey =
  | 'name'
  | 'stack'
  | 'image'
  | 'command'
  | 'replicas'
  | (typeof RESOURCE_FIELDS)[number]['key'];
export type ListKey = 'env' | 'routes' | 'ports' | 'volumes';

export interface Row {
  /** Unique in the form. */
  readonly id: string;
  readonly cells: readonly string[];
  /** A stored value, which stays off the screen until the user asks for it. */
  readonly isConcealed?: boolean;
}

export interface Form
  extends Readonly<Record<TextKey, string>>,
    Readonly<Record<ListKey, readonly Row[]>> {
  readonly networks: readonly string[];
  /** Resolve the tag again, although it is unchanged. */
  readonly refreshesImage: boolean;
}

/** Messages by the key of a field or the ID of a row; `form` is for those of no field. */
export type FormErrors = Readonly<Record<string, string>>;

export function formOf(spec?: ServiceSpec): Form {
  const { Image = '', Env = [] } = spec?.TaskTemplate.ContainerSpec ?? {};
  const { Limits, Reservations } = spec?.TaskTemplate.Resources ?? {};
  const { name, tag } = splitReference(Image);
  return {
    name: spec?.Name ?? '',
    stack: '',
    image: tag ? `${name}:${tag}` : Image,
    refreshesImage: false,
    command: '',
    replicas: '1',
    limitCpu: cpusText(Limits),
    limitMemory: memoryText(Limits),
    reserveCpu: cpusText(Reservations),
    reserveMemory: memoryText(Reservations),
    env: [...new Map(Env.map(splitPair))].map((cells, index) => ({
      id: `env-${index}`,
      cells,
      isConcealed: true,
    })),
    routes: splitRoutes(spec?.Labels?.[ROUTES_LABEL] ?? '').map((text, index) => ({
      id: `routes-${index}`,
      cells: routeCells(text),
    })),
    ports: [],
    volumes: [],
    networks: [],
  };
}

export function filled(rows: readonly Row[]): Row[] {
  return rows.filter(({ cells }) => cells.some((cell) => cell.trim() !== ''));
}

export function trimmed({ cells }: Row): string[] {
  return cells.map((cell) => cell.trim());
}

/** Address, port and options. The manager validates routes; this only lays out their short and long forms. */
export function routeCells(text: string): string[] {
  const fields = text.split(',');
  const take = (key: string) => {
    const index = fields.findIndex((field) => field.startsWith(`${key}=`));
    return index < 0 ? '' : splitPair(fields.splice(index, 1)[0] ?? '')[1];
  };
  const [, address = '', port] =
    /^(.*?)(?::(\d+))?$/.exec(take('host') || fields.shift() || '') ?? [];
  return [address + take('path'), port ?? take('port'), fields.join(',')];
}

export function routeText(row: Row): string {
  const [address, port, options = ''] = trimmed(row);
  return [port ? `${address}:${port}` : address, ...options.split(/[\s,]+/).filter(Boolean)].join();
}

function cpusText({ NanoCPUs }: Resources = {}): string {
  return NanoCPUs ? `${NanoCPUs / 1e9}` : '';
}

function memoryText({ MemoryBytes }: Resources = {}): string {
  return MemoryBytes ? exactSize(MemoryBytes) : '';
}
