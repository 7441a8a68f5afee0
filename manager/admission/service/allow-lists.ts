// Which allow lists a write gives a service's published ports. A write that is silent on a list never lifts it.

import { invalid, isSwarmError } from '../../../common/base/errors.ts';
import { allowListOf, hasAllowList, withAllowList } from '../../../common/edge/allow-lists.ts';
import { protocolName } from '../../../common/edge/published-ports.ts';
import { quoted } from '../../../common/edge/routes/address.ts';
import { inRanges } from '../../../common/net/port-ranges.ts';
import {
  ALLOW_LABEL,
  type AllowEntry,
  parseAllowLabel,
} from '../../../common/workloads/labels/allow-label.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import { counterpartsIn, currentAllowLists } from '../../model/networks/allow-lists.ts';
import { portsText } from '../../model/networks/open-ports.ts';
import { containerOf, nameOf } from '../../model/specs/specs.ts';
import type { RollbackKind } from '../rollback-kind.ts';

/**
 * A port without the field keeps the list that it had `before`, and an empty list lifts it unless the label
 * names the port. A changed label applies to the ports that it names. Its removal lifts nothing, since Ansible
 * replaces all labels. Throws SWM_INVALID_ARGUMENT.
 */
export function withSettledAllowLists(spec: ServiceSpec, before?: ServiceSpec): ServiceSpec {
  const misplaced = containerOf(spec)?.labels[ALLOW_LABEL];
  if (misplaced && misplaced !== containerOf(before)?.labels[ALLOW_LABEL]) {
    throw invalid(
      `${ALLOW_LABEL} has no effect as a container label`,
      'Set it on the service: with --label, or under deploy.labels in a stack file.',
    );
  }
  const [ports, earlier] = [portsOf(spec), portsOf(before)];
  const isLabelNew = labelOf(spec) !== labelOf(before);
  const stored = storedEntries(before);
  const entries = isLabelNew ? checkedEntries(spec) : stored;
  if (entries.length === 0 && ![...ports, ...earlier].some(({ allow }) => allow)) return spec;
  const counterpartOf = counterpartsIn(earlier, ports);
  const lists = ports.map((port) => {
    const kept = allowListOf(counterpartOf(port));
    const [sent, entry] = [port.allow?.cidrs, entries.find((one) => names(one, port))];
    if (!isLabelNew) return sent?.length ? sent : (entry?.cidrs ?? sent ?? kept);
    const isChanged = sent && sent.length > 0 && sent.join() !== kept.join();
    if (isChanged && entry && sent.join() !== entry.cidrs.join()) {
      throw invalid(
        `port ${portsText([port])} has one allow list of its own and another in the label ${ALLOW_LABEL}`,
        'Remove one of them.',
      );
    }
    return entry?.cidrs ?? sent ?? kept;
  });
  return withLists(spec, lists);
}

/** The spec that a rollback restores, with what it keeps of the lists of the `current` ports. */
export function withKeptAllowLists(
  previous: ServiceSpec,
  current: readonly PortConfig[],
  kind: RollbackKind,
): ServiceSpec {
  const ports = portsOf(previous);
  if (kind === 'whole' || ![...ports, ...current].some(hasAllowList)) return previous;
  return withLists(previous, currentAllowLists(ports, current, { onlyNarrows: kind === 'manual' }));
}

/** The lists that a rollback to `wanted` has left as they were. */
export function keptAllowListWarnings(
  wanted: ServiceSpec | undefined,
  restored: ServiceSpec | undefined,
): string[] {
  const earlier = portsOf(wanted);
  const kept = portsOf(restored).filter(
    (port, index) => allowListOf(port).join() !== allowListOf(earlier[index]).join(),
  );
  if (kept.length === 0) return [];
  return [
    `service ${nameOf(restored)} keeps the current allow list of port ${portsText(kept)}, which a rollback changes only with --restore-access`,
  ];
}

export function portsOf(spec: ServiceSpec | undefined): readonly PortConfig[] {
  return spec?.endpoint?.ports ?? [];
}

/** The label loses the entries that no longer hold, so that it never promises a list that a port lacks. */
function withLists(spec: ServiceSpec, lists: readonly (readonly string[])[]): ServiceSpec {
  const ports = portsOf(spec).map((port, index) => withAllowList(port, lists[index] ?? []));
  const changed = { ...spec, endpoint: spec.endpoint && { ...spec.endpoint, ports } };
  const entries = storedEntries(spec);
  const holding = entries.filter((entry) => {
    const [list, named] = [entry.cidrs.join(), ports.filter((port) => names(entry, port))];
    return named.length > 0 && named.every((port) => allowListOf(port).join() === list);
  });
  if (!spec.annotations || holding.length === entries.length) return changed;
  const { [ALLOW_LABEL]: _, ...others } = spec.annotations.labels;
  const label = holding.map(({ text }) => text).join(' ');
  const labels = label ? { ...others, [ALLOW_LABEL]: label } : others;
  return { ...changed, annotations: { ...spec.annotations, labels } };
}

/** A mistyped number would leave the port open, so each entry must name a port. */
function checkedEntries(spec: ServiceSpec): AllowEntry[] {
  const entries = parseAllowLabel(labelOf(spec));
  const named = new Set<PortConfig>();
  for (const entry of entries) {
    const ports = portsOf(spec).filter((port) => names(entry, port));
    const subject = `the entry ${quoted(entry.text)} of the label ${ALLOW_LABEL}`;
    if (ports.length === 0) {
      throw invalid(
        `${subject} names no published port`,
        'Name the published port, or the target of a port without a fixed number.',
      );
    }
    if (ports.some((port) => named.has(port)))
      throw invalid(`${subject} names a port twice`, 'List all its clients in one entry.');
    for (const port of ports) named.add(port);
  }
  return entries;
}

/** An earlier release stored any text under the label. */
function storedEntries(spec: ServiceSpec | undefined): AllowEntry[] {
  try {
    return parseAllowLabel(labelOf(spec));
  } catch (error) {
    if (isSwarmError(error)) return [];
    throw error;
  }
}

function names(entry: AllowEntry, port: PortConfig): boolean {
  const protocol = entry.protocol ?? protocolName(port);
  return (
    inRanges([entry], port.publishedPort || port.targetPort) && protocol === protocolName(port)
  );
}

function labelOf(spec: ServiceSpec | undefined): string {
  return spec?.annotations?.labels[ALLOW_LABEL] ?? '';
}
