// The plan of an import: a pure function of both swarms and the user's choices.

import type { NodeObject, ServiceObject } from '../../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { CliError } from '../../../base/cli-error.ts';
import {
  ANONYMOUS_NAME,
  type Choices,
  hostnameOf,
  isActive,
  nodeName,
  type Source,
  type StringMap,
  type SwarmObjects,
  serviceIdOf,
  type Target,
} from '../model.ts';
import { type Batch, batchesOf, planBatch } from './batch.ts';
import { emptyDataPlan } from './data-plan.ts';
import { dataMounts, isChosen, type Member, membersOf } from './data-uses.ts';
import { withBindCopies } from './host-paths.ts';
import { HOSTNAME_DATA } from './identity.ts';
import { labelsToAdd, mapNodes } from './nodes.ts';
import { isImported, planObjects, referencesOf } from './objects.ts';
import { listed, remarks, type Scope, unique } from './scope.ts';
import { checkDestinations, planUnusedVolume } from './volumes.ts';
import { isLeftOut, pathOf } from './workloads.ts';

export interface Plan {
  readonly nodes: readonly {
    readonly node: NodeObject;
    readonly replaces: readonly string[];
    readonly labels: StringMap;
  }[];
  readonly batches: readonly Batch[];
  /** What is not carried, but keeps no service from running. */
  readonly leftBehind: ReadonlySet<string>;
}

/** Throws CliError for a choice that names nothing. */
export function planImport(source: Source, found: Target, choices: Choices): Plan {
  const mapping = mapNodes(source.nodes, found.nodes, choices.node);
  const initial: Scope = { source, target: found, choices, mapping, ...remarks() };
  const nodes = found.nodes.map((node) => ({
    node,
    replaces: source.nodes.filter(({ ID }) => mapping.get(ID) === node).map(hostnameOf),
    labels: labelsToAdd(initial, node),
  }));
  const labelled = nodes.map(({ node, labels }) => ({
    ...node,
    Spec: { ...node.Spec, Labels: { ...node.Spec.Labels, ...labels } },
  }));
  const scope = { ...initial, target: { ...found, nodes: labelled } };

  const all = membersOf(scope);
  checkDataChoices(scope, all);
  const services = selectServices(source, choices);
  const moving = all.filter(
    ({ workload }) => services.includes(workload.service) || isImported(scope, workload),
  );
  const members = withBindCopies(scope, all, moving);
  const selected = members.filter(({ workload }) => services.includes(workload.service));
  const unselected = members.filter((member) => !selected.includes(member));
  const batches = batchesOf(selected)
    .map((batch) => planBatch({ ...scope, ...remarks() }, batch, unselected))
    // Stateless services tend to need the others, and not the reverse.
    .sort((a, b) => Number(b.writers.length > 0) - Number(a.writers.length > 0));
  return { nodes, batches: [...batches, ...planUnused(scope, members)], leftBehind: scope.notes };
}

export function selectServices({ services }: SwarmObjects, choices: Choices): ServiceObject[] {
  const stackOf = ({ Spec }: ServiceObject) => Spec.Labels?.[STACK_LABEL];
  const names = (list: readonly ServiceObject[]) => list.map(({ Spec }) => Spec.Name);
  requireKnown(
    'stack',
    choices.stack,
    services.flatMap((one) => stackOf(one) ?? []),
  );
  requireKnown(
    'service outside a stack',
    choices.service,
    names(services.filter((one) => !stackOf(one))),
  );
  requireKnown('service', choices.exclude, names(services));
  return services.filter(
    ({ Spec: { Name, Labels } }) =>
      !choices.exclude.includes(Name) &&
      (choices.service.includes(Name) || isSelected(choices, Labels)),
  );
}

function isSelected({ stack, service }: Choices, labels: StringMap | null | undefined): boolean {
  return stack.length + service.length === 0 || stack.includes(labels?.[STACK_LABEL] ?? '');
}

function requireKnown(kind: string, given: readonly string[], known: readonly string[]): void {
  const unknown = given.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new CliError(
      `the source has no ${kind} named "${unknown}": it has ${listed(unique(known).sort()) || 'none'}`,
    );
}

function checkDataChoices(scope: Scope, members: readonly Member[]): void {
  const { source, choices } = scope;
  const mounts = members.flatMap(({ workload }) =>
    dataMounts(scope, workload).map((mount) => `${workload.name}:${pathOf(mount)}`),
  );
  const isName = (text: string) =>
    members.some(({ workload }) => text === `${workload.name}:${HOSTNAME_DATA}`);
  requireKnown(
    'mount',
    choices.skipData.filter((text) => !isName(text)),
    mounts,
  );
  const volumes = [...source.engines].flatMap(([id, engine]) =>
    engine.volumes.map(({ Name }) => `${nodeName(source, id)}/${Name}`),
  );
  requireKnown(
    'volume',
    choices.volume.map((text) => text.replace(/^[^/]+/, (id) => nodeName(source, id))),
    volumes,
  );
}

/** The objects that no service uses. What cannot be carried of them is only listed. */
function planUnused(scope: Scope, members: readonly Member[]): Batch[] {
  const { source, choices, notes } = scope;
  const used = new Set(
    members.flatMap(({ workload }) => (isLeftOut(workload) ? [] : referencesOf(workload.spec))),
  );
  const ids = [
    ...source.networks
      .filter((one) => one.Scope === 'swarm' && isSelected(choices, one.Labels))
      .map(({ Id }) => Id),
    ...[...source.secret, ...source.config]
      .filter(({ Spec }) => isSelected(choices, Spec.Labels))
      .map(({ ID }) => ID),
  ];
  const objects = planObjects(
    { ...scope, blockers: notes },
    ids.filter((id) => !used.has(id)),
  );
  const batch = {
    title: 'unused objects',
    ...objects,
    ...emptyDataPlan(),
    ...remarks(),
    services: [],
    uses: [],
    records: new Map(),
    outdated: [],
    present: [],
    writers: [],
    isRehearsal: false,
  };
  const own = { ...scope, blockers: batch.blockers };
  const uses = members.flatMap((member) => member.uses);
  for (const [nodeId, { volumes, containers }] of source.engines) {
    const node = nodeName(source, nodeId);
    const unused: string[] = [];
    for (const volume of volumes) {
      const { Name } = volume;
      const namesakes = uses.filter(({ name }) => name === Name);
      if (namesakes.some((use) => use.nodeId === nodeId || use.kind === 'remote')) continue;
      const [current] = namesakes;
      const stale =
        current &&
        `volume ${node}/${Name}: ${current.workload.name} uses the one on ${nodeName(source, current.nodeId)}. If this one has the data, run the service on ${node} first.`;
      if (isChosen(scope, nodeId, Name)) {
        if (stale) throw new CliError(`cannot choose ${stale}`);
        planUnusedVolume(own, batch, nodeId, volume);
      } else if (stale) notes.add(stale);
      else if (isSelected(choices, volume.Labels) && !ANONYMOUS_NAME.test(Name)) unused.push(Name);
    }
    if (unused.length > 0)
      notes.add(
        `volumes on ${node} that no task uses (${listed(unused)}): copy one with --volume ${node}/NAME.`,
      );
    const standalone = containers
      .filter((one) => isActive(one) && !serviceIdOf(one))
      .map(({ Names }) => Names[0]?.slice(1) ?? '');
    if (standalone.length > 0 && isSelected(choices, undefined))
      notes.add(
        `standalone containers on ${node} (${listed(standalone)}): start them here with "swarmctl run".`,
      );
  }
  for (const [nodeId, cause] of source.unreachable)
    notes.add(
      `the volumes and containers of node ${nodeName(source, nodeId)} (${cause}): give its address with --source-node.`,
    );
  checkDestinations(own, batch, []);
  return hasWork(batch) || batch.blockers.size > 0 ? [batch] : [];
}

export function hasWork({ networks, secret, config, copies, services }: Batch): boolean {
  return [networks, secret, config, copies, services].some(({ length }) => length > 0);
}
