import { SwarmError } from '../../../common/errors.ts';
import type { ContainerFacts, NodeFacts } from '../../node-rpc/facts.ts';
import { choose } from '../../node-rpc/names.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { matchesReference, resolveImage, spellings } from '../images/resolve.ts';
import type { Candidate } from './candidates.ts';
import { reasonsByNode } from './reasons.ts';
import type { Rule } from './rules.ts';

/** What a container needs of the node that it is to be created on. */
export interface PlacementRequest {
  readonly image: string;
  readonly constraints: readonly Rule[];
  readonly affinities: readonly Rule[];
  readonly cpus: number;
  readonly memory: number;
  /** `80/tcp` */
  readonly ports: readonly string[];
  readonly volumes: readonly string[];
  /** Those that belong to single nodes. */
  readonly networks: readonly string[];
  /** The id of the container that ends before this one starts, or ''. */
  readonly replaced: string;
}

const ENDED = ['exited', 'dead'];
/** So much of an id do lists show. */
const SHORT_ID = 12;

/**
 * The node that a container goes to: of those where it can run, one that fulfils the most wishes, has the
 * container that it replaces, has the image, and has the fewest containers. Throws SWM_FAILED_PRECONDITION
 * with the reason of each node.
 */
export function place(wish: PlacementRequest, candidates: readonly Candidate[]): ClusterNode {
  const taken = volumePlaces(wish, candidates);
  const reasons: { node: string; reason: string }[] = [];
  const fitting: { node: ClusterNode; facts: NodeFacts }[] = [];
  for (const { node, facts, error } of candidates) {
    const reason = facts ? misfit(wish, node, facts, taken) : (error ?? 'it is away');
    if (facts && reason === undefined) fitting.push({ node, facts });
    else if (reason) reasons.push({ node: node.name, reason });
  }
  const imageId = resolveImage(wish.image, candidates)?.image.id;
  const [best] = fitting
    .map(({ node, facts }) => ({ node, score: scoreOf(wish, node, facts, imageId) }))
    .sort((a, b) => compare(a.score, b.score));
  if (best) return best.node;
  throw new SwarmError('SWM_FAILED_PRECONDITION', `no node fits. ${reasonsByNode(reasons)}`);
}

/**
 * The same, but a volume that nobody has used yet keeps the container from no node: it is to come along.
 * Compose makes volumes before it says where their containers go.
 */
export function placeWithVolumes(
  wish: PlacementRequest,
  candidates: readonly Candidate[],
): ClusterNode {
  try {
    return place(wish, candidates);
  } catch (error) {
    const all = candidates.flatMap(({ facts }) => facts?.volumes ?? []);
    const isUsed = (volume: string) => all.some(({ isBlank, name }) => name === volume && !isBlank);
    const volumes = wish.volumes.filter(isUsed);
    if (volumes.length === wish.volumes.length) throw error;
    return place({ ...wish, volumes }, candidates);
  }
}

/** Lower is better, the first difference decides. */
function scoreOf(
  wish: PlacementRequest,
  node: ClusterNode,
  facts: NodeFacts,
  imageId: string | undefined,
): number[] {
  const soft = [
    ...wish.constraints.filter((rule) => rule.isSoft && !meetsConstraint(rule, node, facts)),
    ...wish.affinities.filter((rule) => rule.isSoft && !meetsAffinity(rule, node, facts)),
  ];
  const hasImage = facts.images.some(({ id }) => id === imageId);
  const isSuccessor = facts.containers.some(({ id }) => id === wish.replaced);
  return [soft.length, isSuccessor ? 0 : 1, hasImage ? 0 : 1, active(facts).length];
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}

/** Why the container cannot be on this node. */
function misfit(
  wish: PlacementRequest,
  node: ClusterNode,
  facts: NodeFacts,
  volumes: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  if (node.availability !== 'active') return `its availability is ${node.availability}`;
  const staying = active(facts).filter(({ id }) => id !== wish.replaced);
  return unwanted(wish, node, facts, volumes) ?? lack(wish, node, staying);
}

/** Why the request does not mean this node, however much room it has. */
function unwanted(
  wish: PlacementRequest,
  node: ClusterNode,
  facts: NodeFacts,
  volumes: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  const hard = ({ isSoft }: Rule) => !isSoft;
  const constraint = wish.constraints
    .filter(hard)
    .find((rule) => !meetsConstraint(rule, node, facts));
  if (constraint) return `constraint ${constraint.text}`;
  const affinity = wish.affinities.filter(hard).find((rule) => !meetsAffinity(rule, node, facts));
  if (affinity) return `affinity ${affinity.text}`;
  const volume = wish.volumes.find((name) => volumes.get(name)?.includes(node.id) === false);
  if (volume !== undefined) return `volume ${volume} is on another node`;
  const network = wish.networks.find((name) => !facts.networks.includes(name));
  return network === undefined ? undefined : `it has no network ${network}`;
}

/**
 * Throws SWM_CONFLICT when several nodes have a volume or a network of the name, and nothing in the request
 * tells which is meant: they have other data, and other neighbours.
 */
export function refuseAmbiguous(wish: PlacementRequest, candidates: readonly Candidate[]): void {
  const volumes = volumePlaces(wish, candidates);
  const all = candidates.flatMap(({ facts }) => facts?.volumes ?? []);
  const volume = [...volumes.keys()].find((name) =>
    all.some((one) => one.name === name && !one.isShared),
  );
  const name = volume ?? wish.networks[0];
  const meant = candidates.filter(
    ({ facts, node }) => facts && unwanted(wish, node, facts, volumes) === undefined,
  );
  const isSuccessor = ({ facts }: Candidate) =>
    facts?.containers.some(({ id }) => id === wish.replaced);
  if (name === undefined || meant.some(isSuccessor)) return;
  const found = meant.map(({ node }) => ({ node, name, id: name }));
  choose(volume === undefined ? 'network' : 'volume', name, found);
}

function lack(
  wish: PlacementRequest,
  node: ClusterNode,
  containers: readonly ContainerFacts[],
): string | undefined {
  for (const port of wish.ports) {
    if (containers.some(({ ports }) => ports.includes(port))) return `port ${port} is taken`;
  }
  const { cpus, memory } = reserved(containers);
  if (wish.cpus > 0 && cpus + wish.cpus > node.cpus) return 'not enough processors';
  if (wish.memory > 0 && memory + wish.memory > node.memory) return 'not enough memory';
  return undefined;
}

/** What the containers of a node may take of it. */
export function reserved(containers: readonly ContainerFacts[]): { cpus: number; memory: number } {
  return {
    cpus: containers.reduce((sum, { cpus }) => sum + cpus, 0),
    memory: containers.reduce((sum, { memory }) => sum + memory, 0),
  };
}

/** Those that count: they run, or are about to. */
export function active({ containers }: NodeFacts): ContainerFacts[] {
  return containers.filter(({ status }) => !ENDED.includes(status));
}

/** The ids of the nodes that have each volume; one that nobody has can be made anywhere. */
function volumePlaces(
  wish: PlacementRequest,
  candidates: readonly Candidate[],
): Map<string, string[]> {
  const places = wish.volumes.map((name): [string, string[]] => {
    const having = candidates.filter(({ facts }) =>
      facts?.volumes.some((one) => one.name === name),
    );
    return [name, having.map(({ node }) => node.id)];
  });
  return new Map(places.filter(([, ids]) => ids.length > 0));
}

export function meetsConstraint(
  rule: Rule,
  node: ClusterNode,
  { system }: Pick<NodeFacts, 'system'>,
): boolean {
  if (rule.key === 'node') return rule.holdsFor([node.name, node.id]);
  return rule.holdsFor([node.labels[rule.key] ?? system[rule.key] ?? '']);
}

/** Patterns are for names: `db*` must not fit an id that happens to begin so. */
function meetsAffinity(rule: Rule, node: ClusterNode, facts: NodeFacts): boolean {
  const { value } = rule;
  if (rule.key === 'image') {
    const isHere = facts.images.some((image) => matchesReference(image, value));
    // Without a tag, any image of the repository is meant.
    const names = facts.images
      .flatMap((image) => image.names)
      .flatMap((name) => [name, name.replace(/[:@][^/]*$/, '')]);
    return rule.holdsFor(isHere ? [value] : names.flatMap(spellings));
  }
  if (rule.key === 'container') {
    const isHere = facts.containers.some(
      ({ id, name }) =>
        value === `${node.name}/${name}` || (value.length >= SHORT_ID && id.startsWith(value)),
    );
    return rule.holdsFor(isHere ? [value] : facts.containers.map(({ name }) => name));
  }
  return rule.holdsFor(facts.containers.map(({ labels }) => labels[rule.key] ?? ''));
}

/**
 * The node of a new volume: the one that has it already, else where its project has others, so that one
 * container can use them all, else the one with the fewest containers.
 */
export function placeVolume(
  wish: { readonly name: string; readonly project: string; readonly constraints: readonly Rule[] },
  candidates: readonly Candidate[],
): ClusterNode {
  const having = (is: (volume: NodeFacts['volumes'][number]) => boolean) =>
    candidates.filter(({ facts }) => facts?.volumes.some(is));
  const preferred = [
    having(({ name }) => name === wish.name),
    having(({ project }) => wish.project !== '' && project === wish.project),
  ].find(({ length }) => length > 0);
  const { constraints } = wish;
  const nothing = { affinities: [], cpus: 0, memory: 0, networks: [], ports: [], volumes: [] };
  const wanted = { ...nothing, image: '', replaced: '', constraints };
  return place(wanted, preferred ?? candidates);
}
