// Finds the data behind each mount of a source service.

import type { Mount, NodeObject } from '../../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { shellWord } from '../../../../common/base/text.ts';
import { bindName, cleanPath } from '../../../../common/data/names.ts';
import { hasRemoteOptions } from '../../../../common/data/volume-policy.ts';
import type { BindCopy } from '../../../../common/stacks/migration-record.ts';
import { expandTemplate, taskScope } from '../../../../common/workloads/tasks/template.ts';
import { hostnameOf, nodeName, type Volume } from '../model.ts';
import { satisfies } from './nodes.ts';
import { listed, remarks, type Scope, unique } from './scope.ts';
import {
  constraintsOf,
  isAnonymous,
  isAnonymousData,
  mountsOf,
  pathOf,
  type Workload,
  workloadOf,
} from './workloads.ts';

/** Paths that describe the machine, so each node has its own. */
const SYSTEM_PATH =
  /^\/(|tmp|var\/log(\/journal)?|(usr\/)?lib\/modules|usr\/share\/zoneinfo(\/.*)?|etc(\/(localtime|timezone|hostname|hosts|machine-id|os-release|passwd|group|resolv\.conf|ssl\/certs))?)$/;

export interface DataUse {
  readonly workload: Workload;
  readonly mount: Mount;
  /** `local` is copied. `host` is a path or device of the node, `remote` NFS and the like. */
  readonly kind: 'local' | 'host' | 'remote';
  readonly nodeId: string;
  readonly slot: number;
  /** The name of the volume, or the path of a bind; if that is copied, the path of its copy's root. */
  readonly name: string;
  readonly volume?: Volume;
  readonly isAnonymous: boolean;
  readonly bind?: CopiedBind;
}

export interface CopiedBind {
  readonly copy: BindCopy;
  /** The directories below the root that have copies of their own, relative to it. */
  readonly hidden: readonly string[];
}

/** A workload with its data, and the remarks from finding that. */
export interface Member extends Pick<Scope, 'blockers' | 'notes'> {
  readonly workload: Workload;
  readonly uses: readonly DataUse[];
}

type Place = Pick<DataUse, 'nodeId' | 'slot' | 'name'>;

export const isDataPath = (path: string): boolean => !SYSTEM_PATH.test(bindName(path) ?? '/');

export function isWriting({ mount, volume }: DataUse): boolean {
  return !mount.ReadOnly && volume?.Options?.['type'] !== 'tmpfs';
}

/** Equal for uses that may mean the same data. */
export function dataKey({ name, volume }: DataUse): string {
  const { device, type } = volume?.Options ?? {};
  return device && type !== 'tmpfs' ? device : name;
}

/** All services of the source, by name. */
export function membersOf(scope: Scope): Member[] {
  return scope.source.services
    .toSorted((a, b) => a.Spec.Name.localeCompare(b.Spec.Name))
    .map((service) => {
      const [workload, own] = [workloadOf(scope.source, service), remarks()];
      return { workload, uses: dataUses({ ...scope, ...own }, workload), ...own };
    });
}

export function dataUses(scope: Scope, workload: Workload): DataUse[] {
  const { source, choices, blockers, notes } = scope;
  const { name, replicas } = workload;
  const [first] = replicas;
  if (first && !source.images.has(name) && !source.engines.has(first.nodeId))
    blockers.add(unreachableText(scope, first.nodeId, `the container of ${name}`));
  return dataMounts(scope, workload).flatMap((mount) => {
    const reference = `${name}:${pathOf(mount)}`;
    if (choices.skipData.includes(reference)) {
      notes.add(`${name} starts without its data at ${pathOf(mount)} (--skip-data).`);
      return [];
    }
    const block = (text: string) =>
      void blockers.add(`${text} To start without this data: --skip-data ${shellWord(reference)}`);
    if (/\{\{.*\.(Task\.(ID|Name)|Service\.ID)/.test(mount.Source ?? ''))
      return (
        block(`the name ${mount.Source} contains an ID that changes: use {{.Task.Slot}}.`) ?? []
      );
    try {
      return placesOf(scope, workload, mount, block).flatMap(
        (place) => classify(scope, { workload, mount, ...place }, block) ?? [],
      );
    } catch (error) {
      return block(`${name}: ${errorMessage(error)}.`) ?? [];
    }
  });
}

/** The source of a mount for a slot on a node. */
export function expandSource(
  { name, spec }: Workload,
  template: string,
  slot: number,
  node: NodeObject | undefined,
): string {
  const { Architecture: architecture = '', OS: os = '' } = node?.Description.Platform ?? {};
  const description = { hostname: node ? hostnameOf(node) : '', platform: { architecture, os } };
  const task = {
    id: '',
    name,
    slot,
    serviceId: '',
    serviceAnnotations: { name, labels: spec.Labels ?? {} },
  };
  return expandTemplate(template, taskScope(task, { id: node?.ID ?? '', description }));
}

export function isChosen({ source, choices }: Scope, nodeId: string, name: string): boolean {
  return [nodeId, nodeName(source, nodeId)].some((node) =>
    choices.volume.includes(`${node}/${name}`),
  );
}

/** The mounts that may hold data, with one for each volume of the image. */
export function dataMounts({ source }: Scope, { name, spec, replicas }: Workload): Mount[] {
  const declared = mountsOf(spec);
  const ofImage = unique([
    ...(source.images.get(name)?.volumes ?? []).map(cleanPath),
    ...replicas.flatMap(({ anonymous }) => Object.keys(anonymous)),
  ])
    .filter((path) => !declared.some((mount) => pathOf(mount) === path))
    .map((Target): Mount => ({ Type: 'volume', Target }));
  return [...declared, ...ofImage].filter((mount) => {
    if (isAnonymous(mount)) return isAnonymousData(spec, pathOf(mount));
    if (mount.Type !== 'bind') return mount.Type === 'volume';
    return isDataPath(mount.Source ?? '');
  });
}

function placesOf(
  scope: Scope,
  workload: Workload,
  mount: Mount,
  block: (text: string) => void,
): Place[] {
  const { source } = scope;
  const { replicas, spec } = workload;
  if (isAnonymous(mount))
    return replicas.map(({ nodeId, slot, anonymous }) => ({
      nodeId,
      slot,
      name: anonymous[pathOf(mount)] ?? '',
    }));
  const at = (nodeId: string, slot: number): Place => {
    const node = source.nodes.find(({ ID }) => ID === nodeId);
    return {
      nodeId,
      slot,
      name: cleanPath(expandSource(workload, mount.Source ?? '', slot, node)),
    };
  };
  if (replicas.length > 0) return replicas.map(({ nodeId, slot }) => at(nodeId, slot));

  // Without a task, only the disks tell where the data is.
  const allowed = source.nodes.filter((node) => satisfies(node, constraintsOf(spec)));
  const nodes = allowed.length > 0 ? allowed : source.nodes;
  if (mount.Type === 'bind')
    return nodes.filter(({ ID }) => scope.mapping.has(ID)).map(({ ID }) => at(ID, 1));
  const found = nodes.flatMap(({ ID }) =>
    (source.engines.get(ID)?.volumes ?? []).flatMap(({ Name, Options }) => {
      const slots = spec.Mode?.Global ? [0] : [1, ...(Name.match(/\d+/g) ?? []).map(Number)];
      const place = slots.map((slot) => at(ID, slot)).find(({ name }) => name === Name);
      return place ? [{ ...place, isRemote: hasRemoteOptions(Options ?? {}) }] : [];
    }),
  );
  const chosen = (places: readonly Place[]) =>
    places.filter(({ nodeId, name }) => isChosen(scope, nodeId, name));
  const unread = nodes.find(({ ID }) => !source.engines.has(ID));
  if (unread && chosen(found).length === 0)
    block(unreachableText(scope, unread.ID, `volume ${mount.Source}, if it has one,`));
  return [...groupBy(found, ({ name }) => name)].flatMap(([name, copies]) => {
    if (chosen(copies).length > 0) return chosen(copies);
    if (copies.length === 1 || spec.Mode?.Global || copies.every(({ isRemote }) => isRemote))
      return copies;
    const hosts = listed(copies.map(({ nodeId }) => nodeName(source, nodeId)));
    block(
      `volume ${name} is on ${hosts}, and ${workload.name} has no task that tells which is current: choose with --volume NODE/${name}.`,
    );
    return [];
  });
}

function classify(
  scope: Scope,
  place: Place & Pick<DataUse, 'workload' | 'mount'>,
  block: (text: string) => undefined,
): DataUse | undefined {
  const { workload, mount, nodeId, name } = place;
  const use = { ...place, isAnonymous: isAnonymous(mount) };
  const subject = `the data of ${workload.name} at ${pathOf(mount)}`;
  const engine = scope.source.engines.get(nodeId);
  if (!engine) return block(unreachableText(scope, nodeId, subject));
  if (mount.Type === 'bind') return { ...use, kind: 'host' };
  const volume = engine.volumes.find(({ Name }) => Name === name);
  if (!volume && workload.state === 'finished') return undefined;
  if (!volume)
    return block(`${subject} is no longer on ${nodeName(scope.source, nodeId)}: restore it there.`);
  if (volume.Driver !== 'local')
    return block(
      `volume ${name} needs the plugin ${volume.Driver}, and plugins are not supported: move its data to a local or NFS volume.`,
    );
  const options = volume.Options ?? {};
  if (!options['device']) return { ...use, volume, kind: 'local' };
  return { ...use, volume, kind: hasRemoteOptions(options) ? 'remote' : 'host' };
}

function unreachableText({ source }: Scope, nodeId: string, subject: string): string {
  const node = nodeName(source, nodeId);
  const cause = source.unreachable.get(nodeId) ?? 'it has left the swarm';
  return `cannot read ${subject} on source node ${node} (${cause}): give its address with --source-node ${shellWord(node)}=ssh://USER@HOST.`;
}
