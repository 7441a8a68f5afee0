// Which target node replaces each source node, and what that means for labels and constraints.
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { splitOnce } from '../../../../common/base/text.ts';
import { contains, parseIp, parseSubnet } from '../../../../common/net/cidr.ts';
import { CliError } from '../../../base/cli-error.ts';
import { hostnameOf, LABELS, type StringMap } from '../model.ts';
import { listed, type Scope } from './scope.ts';

type Nodes = readonly NodeObject[];

const IDENTITY_KEYS = ['node.id', 'node.hostname', 'node.ip'];

const isReady = (node: NodeObject) => node.Status.State === 'ready';
export const isSchedulable = (node: NodeObject): boolean =>
  isReady(node) && node.Spec.Availability === 'active';

export function findNode(nodes: Nodes, name: string, side: 'source' | 'target'): NodeObject {
  const named = nodes.filter((node) => node.ID === name || hostnameOf(node) === name);
  const [node, other] = named.some(isReady) ? named.filter(isReady) : named;
  if (other) throw new CliError(`several ${side} nodes are named ${name}: use a node ID`);
  if (node) return node;
  throw new CliError(`the ${side} has no node "${name}": it has ${listed(nodes.map(hostnameOf))}`);
}

/** `pairs` are `OLD=NEW`. A source node that is down takes no target node from the others. */
export function mapNodes(
  sources: Nodes,
  targets: Nodes,
  pairs: readonly string[],
): Map<string, NodeObject> {
  const mapping = new Map<string, NodeObject>();
  for (const pair of pairs) {
    const [from, to = ''] = splitOnce(pair, '=');
    mapping.set(findNode(sources, from, 'source').ID, findNode(targets, to, 'target'));
  }
  const sorted = (nodes: Nodes) =>
    nodes.toSorted((a, b) => hostnameOf(a).localeCompare(hostnameOf(b), 'en', { numeric: true }));
  const usable = sorted(targets.filter(isSchedulable));
  const load = (node: NodeObject) => [...mapping.values()].filter((one) => one === node).length;
  const assign = (nodes: Nodes, fits: (from: NodeObject, to: NodeObject) => boolean) => {
    for (const from of sorted(nodes).filter(({ ID }) => !mapping.has(ID))) {
      const [to] = usable.filter((one) => fits(from, one)).sort((a, b) => load(a) - load(b));
      if (to) mapping.set(from.ID, to);
    }
  };
  const ready = sources.filter(isReady);
  assign(sources, (from, to) =>
    (to.Spec.Labels?.[LABELS.nodes] ?? '').split(',').includes(from.ID),
  );
  assign(ready, (from, to) => hostnameOf(from) === hostnameOf(to));
  assign(ready, (from, to) => load(to) === 0 && from.Spec.Role === to.Spec.Role);
  assign(ready, (_from, to) => load(to) === 0);
  assign(ready, (from, to) => from.Spec.Role === to.Spec.Role);
  assign(ready, () => true);
  return mapping;
}

/** The labels to set on a target node. A label that it has keeps its value. */
export function labelsToAdd({ source, mapping, notes }: Scope, node: NodeObject): StringMap {
  const replaced = source.nodes.filter(({ ID }) => mapping.get(ID)?.ID === node.ID);
  const own = new Map(Object.entries(node.Spec.Labels ?? {}));
  const added = new Map<string, string>();
  for (const from of replaced) {
    for (const [key, value] of Object.entries(from.Spec.Labels ?? {})) {
      const present = own.get(key) ?? added.get(key);
      if (present === undefined) added.set(key, value);
      else if (present !== value)
        notes.add(
          `label ${key}=${value} of node ${hostnameOf(from)}: ${hostnameOf(node)} has ${key}=${present}. Choose another node with --node OLD=NEW.`,
        );
    }
    const ofEngine = Object.keys(from.Description.Engine.Labels ?? {}).filter(
      (key) => node.Description.Engine.Labels?.[key] === undefined,
    );
    if (ofEngine.length > 0)
      notes.add(
        `engine labels of node ${hostnameOf(from)} (${listed(ofEngine)}): set them in swarmd.yaml on ${hostnameOf(node)}.`,
      );
  }
  const ofOtherSources = (own.get(LABELS.nodes) ?? '')
    .split(',')
    .filter((id) => id && !source.nodes.some(({ ID }) => ID === id));
  const record = [...ofOtherSources, ...replaced.map(({ ID }) => ID)].sort().join(',');
  if (record !== (own.get(LABELS.nodes) ?? '')) added.set(LABELS.nodes, record);
  return Object.fromEntries(added);
}

/** A constraint that names a source node, with its replacement instead. */
export function mapConstraint({ source, mapping }: Scope, constraint: string): string {
  const { key, operator, value } = parseConstraint(constraint);
  if (!IDENTITY_KEYS.includes(key.toLowerCase())) return constraint;
  const isNamed = (node: NodeObject) =>
    attributeOf(node, key).toLowerCase() === value.toLowerCase();
  const [to] = source.nodes.filter(isNamed).flatMap(({ ID }) => mapping.get(ID) ?? []);
  return !to || isNamed(to) ? constraint : `${key}${operator}${attributeOf(to, key)}`;
}

export function satisfies(node: NodeObject, constraints: readonly string[]): boolean {
  return constraints.map(parseConstraint).every(({ key, operator, value }) => {
    const actual = attributeOf(node, key);
    const [ip, subnet] =
      key.toLowerCase() === 'node.ip' ? [parseIp(actual), parseSubnet(value)] : [];
    const isEqual =
      ip && subnet ? contains(subnet, ip) : actual.toLowerCase() === value.toLowerCase();
    return isEqual === (operator === '==');
  });
}

/** The constraints that narrow `eligible` down to the nodes `ids`. */
export function confineTo(eligible: Nodes, ids: readonly string[]): string[] {
  const others = eligible.filter(({ ID }) => !ids.includes(ID));
  if (others.length === 0 || ids.length === 0) return [];
  return ids.length === 1 ? [`node.id==${ids[0]}`] : others.map(({ ID }) => `node.id!=${ID}`);
}

function parseConstraint(text: string): { key: string; operator: string; value: string } {
  const [key = '', operator = '', value = ''] = text.split(/(==|!=)/).map((part) => part.trim());
  return { key, operator, value };
}

function attributeOf({ ID, Description, Spec, Status }: NodeObject, key: string): string {
  const [, owner, label = ''] = /^(node|engine)\.labels\.(.+)$/i.exec(key) ?? [];
  const labels = owner?.toLowerCase() === 'node' ? Spec.Labels : Description.Engine.Labels;
  const attributes = {
    'node.id': ID,
    'node.hostname': Description.Hostname,
    'node.ip': Status.Addr,
    'node.role': Spec.Role,
    'node.platform.os': Description.Platform.OS,
    'node.platform.arch': Description.Platform.Architecture,
  };
  const values = new Map(Object.entries(owner ? (labels ?? {}) : attributes));
  return values.get(owner ? label : key.toLowerCase()) ?? '';
}
