import { type Endpoint, type EndpointEntry, slotOf } from './endpoint.ts';

/**
 * The rows with what new connections may go to: of a service those rows are left `serviceDisabled` or
 * become it that are on silent nodes, or that the managers have replaced by a later task which is there. If
 * nothing else is left of a service its tasks on silent nodes get them all the same: nothing is lost by it, and often
 * it is only this node that cannot hear the others.
 *
 * Old connections go on, since only the daemon may be away. What is both silent and replaced is gone.
 * Unready tasks are left out.
 */
function selectBackends(
  rows: readonly EndpointEntry[],
  silent: ReadonlySet<string>,
): EndpointEntry[] {
  const isOpen = ({ owner, record }: EndpointEntry) => isServing(record) && !silent.has(owner);
  const latest = latestOfSlots(rows.filter(isOpen));
  const isReplaced = (row: EndpointEntry) => {
    return row.record.version < (latest.get(slotKey(row)) ?? 0);
  };
  const served = new Set(rows.filter(isOpen).map(({ record }) => record.serviceId));
  // Tasks that never listen on their published ports stay `serviceStarting`, and serve other ports.
  const isBackup = ({ owner, record }: EndpointEntry) =>
    record.serviceStarting && !record.serviceDisabled && !record.unready && !silent.has(owner);
  const backed = new Set(rows.filter(isBackup).map(({ record }) => record.serviceId));
  return rows.flatMap((row) => {
    const { owner, record } = row;
    if (record.unready) return [];
    const isSilent = silent.has(owner);
    const hasOther =
      served.has(record.serviceId) || (record.serviceStarting && backed.has(record.serviceId));
    if (!hasOther || (!isSilent && !isReplaced(row))) return [row];
    if (isSilent && isReplaced(row)) return [];
    return [{ ...row, record: { ...record, serviceDisabled: true } }];
  });
}

/** The backends of VIPs and published ports: see `selectBackends`. */
export function forNewConnections(
  rows: readonly EndpointEntry[],
  silent: ReadonlySet<string>,
): EndpointEntry[] {
  return selectBackends(
    rows.filter((row) => !isRoutedOnly(row)),
    silent,
  );
}

export interface RoutedEntry extends EndpointEntry {
  /** It is disabled only because its slot has a later task. */
  readonly isDisplaced?: boolean;
}

/** The backends of routes. Stable tasks on a silent node do not yield to a canary, whose share may be 0. */
export function forRoutes(
  rows: readonly EndpointEntry[],
  silent: ReadonlySet<string>,
): RoutedEntry[] {
  const canaries = rows.some(isRoutedOnly) ? selectBackends(rows, silent).filter(isRoutedOnly) : [];
  const open = rows.filter(({ owner, record }) => isServing(record) && !silent.has(owner));
  const able = new Set(open.map(({ record }) => record.taskId));
  return [...forNewConnections(rows, silent), ...canaries].map((row) =>
    row.record.serviceDisabled && able.has(row.record.taskId) ? { ...row, isDisplaced: true } : row,
  );
}

function isRoutedOnly({ record }: EndpointEntry): boolean {
  return record.canary?.isRoutedOnly ?? false;
}

/** Like an unready task, a routed-only one resolves under its own names alone. */
function asUnlisted(row: EndpointEntry): EndpointEntry {
  return {
    ...row,
    record: { ...row.record, unready: true, includeUnready: false, serviceDisabled: true },
  };
}

/** An endpoint with its precedence for a DNS name that several endpoints have. */
export interface NameHolder extends EndpointEntry {
  /** Draining, on a silent node, or unready and already replaced: it yields its names to any other. */
  readonly retiring: boolean;
}

/** The entries that have DNS names: those of `forNewConnections`, and the unready tasks. */
export function forNames(
  rows: readonly EndpointEntry[],
  silent: ReadonlySet<string>,
): NameHolder[] {
  const latest = latestOfSlots(rows.filter(({ owner }) => !silent.has(owner)));
  const unready = rows
    .map((row) => (isRoutedOnly(row) ? asUnlisted(row) : row))
    .filter(({ record }) => record.unready);
  return [...forNewConnections(rows, silent), ...unready].map((row) => {
    const { owner, record } = row;
    const isReplaced = record.version < (latest.get(slotKey(row)) ?? 0);
    const isLeaving = record.unready ? isReplaced : record.serviceDisabled;
    return { ...row, retiring: isLeaving || silent.has(owner) };
  });
}

/** Without those that start while another task of their service takes connections. */
export function withoutStarting<Row extends EndpointEntry>(rows: readonly Row[]): Row[] {
  const served = new Set(
    rows.filter(({ record }) => isServing(record)).map(({ record }) => record.serviceId),
  );
  return rows.map((row) => {
    const { record } = row;
    const isLeftOut = record.serviceStarting && served.has(record.serviceId);
    return isLeftOut ? { ...row, record: { ...record, serviceDisabled: true } } : row;
  });
}

export function isServing({ serviceDisabled, serviceStarting, unready }: Endpoint): boolean {
  return !serviceDisabled && !serviceStarting && !unready;
}

/** By slot the version of its latest task. */
function latestOfSlots(rows: readonly EndpointEntry[]): ReadonlyMap<string, number> {
  const latest = new Map<string, number>();
  for (const row of rows) {
    const slot = slotKey(row);
    if (slot) latest.set(slot, Math.max(latest.get(slot) ?? 0, row.record.version));
  }
  return latest;
}

/** '' for what is no task of a service. A canary task runs beside the stable one, and replaces none. */
function slotKey({ record: { canary, name, serviceId, serviceName } }: EndpointEntry): string {
  const slot = serviceId && slotOf(name, serviceName);
  return slot && `${serviceId} ${slot} ${canary?.id ?? ''}`;
}
