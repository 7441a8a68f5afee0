import { failedPrecondition } from '../../../common/base/errors.ts';
import type { ReadTx } from '../../../manager/index.ts';
import { PortConfig_Protocol, PortConfig_PublishMode } from '../../../proto/gen/swarm/types.ts';
import { choose } from '../../node-rpc/names.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import type { ContainerFacts, NodeFacts } from '../../node-rpc/server/facts.ts';
import type { Candidate } from '../candidates.ts';
import { matchesReference, resolveImage, spellings } from '../images/resolve.ts';
import { reasonsByNode } from '../reasons.ts';
import type { Rule } from './rules.ts';

/** A container's requirements for its node. */
export interface PlacementRequest {
  readonly image: string;
  readonly constraints: readonly Rule[];
  readonly affinities: readonly Rule[];
  readonly cpus: number;
  readonly memory: number;
  /** `80/tcp` */
  readonly ports: readonly string[];
  readonly volumes: readonly string[];
  /** Node-local networks. */
  readonly networks: readonly string[];
  /** The ID of the container that this one replaces, or ''. */
  readonly replaced: string;
}

const ENDED = ['exited', 'dead'];
/** The length of an ID in lists. */
const SHORT_ID = 12;

/**
 * Chooses a container's node. Among the eligible nodes it prefers, in order: the most soft rules met,
 * the replaced container, the image, the fewest containers. Throws SWM_FAILED_PRECONDITION with each
 * node's reason.
 */
export function place(request: PlacementRequest, candidates: readonly Candidate[]): ClusterNode {
  const taken = volumeNodes(request, candidates);
  const reasons: { node: string; reason: string }[] = [];
  const fitting: { node: ClusterNode; facts: NodeFacts }[] = [];
  for (const { node, facts, error, staleVolume } of candidates) {
    const stale = staleVolume && `its copy of volume ${staleVolume} is stale`;
    const reason = facts
      ? (stale ?? rejectionReason(request, node, facts, taken))
      : (error ?? 'unreachable');
    if (facts && reason === undefined) fitting.push({ node, facts });
    else if (reason) reasons.push({ node: node.name, reason });
  }
  const imageId = resolveImage(request.image, candidates)?.image.id;
  const [best] = fitting
    .map(({ node, facts }) => ({ node, score: scoreOf(request, node, facts, imageId) }))
    .sort((a, b) => compare(a.score, b.score));
  if (best) return best.node;
  throw failedPrecondition(`no node fits. ${reasonsByNode(reasons)}`);
}

/**
 * Like `place`, but an unused volume excludes no node: it moves with the container. Compose creates
 * volumes before it reveals where their containers go.
 */
export function placeWithVolumes(
  request: PlacementRequest,
  candidates: readonly Candidate[],
): ClusterNode {
  try {
    return place(request, candidates);
  } catch (error) {
    const all = candidates.flatMap(({ facts }) => facts?.volumes ?? []);
    const isUsed = (volume: string) => all.some(({ isBlank, name }) => name === volume && !isBlank);
    const volumes = request.volumes.filter(isUsed);
    if (volumes.length === request.volumes.length) throw error;
    return place({ ...request, volumes }, candidates);
  }
}

/** Scores compare lexicographically; lower is better. */
function scoreOf(
  request: PlacementRequest,
  node: ClusterNode,
  facts: NodeFacts,
  imageId: string | undefined,
): number[] {
  const soft = [
    ...request.constraints.filter((rule) => rule.isSoft && !meetsConstraint(rule, node, facts)),
    ...request.affinities.filter((rule) => rule.isSoft && !meetsAffinity(rule, node, facts)),
  ];
  const hasImage = facts.images.some(({ id }) => id === imageId);
  const isSuccessor = facts.containers.some(({ id }) => id === request.replaced);
  return [soft.length, isSuccessor ? 0 : 1, hasImage ? 0 : 1, active(facts).length];
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}

/** Why a node is not eligible, if it is not. */
function rejectionReason(
  request: PlacementRequest,
  node: ClusterNode,
  facts: NodeFacts,
  volumes: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  if (node.availability !== 'active') return `availability is ${node.availability}`;
  const staying = active(facts).filter(({ id }) => id !== request.replaced);
  return ruleViolation(request, node, facts, volumes) ?? resourceShortage(request, node, staying);
}

/** Why rules, volumes or networks exclude a node, regardless of its resources. */
function ruleViolation(
  request: PlacementRequest,
  node: ClusterNode,
  facts: NodeFacts,
  volumes: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  const hard = ({ isSoft }: Rule) => !isSoft;
  const constraint = request.constraints
    .filter(hard)
    .find((rule) => !meetsConstraint(rule, node, facts));
  if (constraint) return `constraint ${constraint.text}`;
  const affinity = request.affinities
    .filter(hard)
    .find((rule) => !meetsAffinity(rule, node, facts));
  if (affinity) return `affinity ${affinity.text}`;
  const volume = request.volumes.find((name) => volumes.get(name)?.includes(node.id) === false);
  if (volume !== undefined) return `volume ${volume} is on another node`;
  const network = request.networks.find((name) => !facts.networks.includes(name));
  return network === undefined ? undefined : `network ${network} is not on this node`;
}

/**
 * Throws SWM_CONFLICT if several nodes have a volume or network of the name and the request does not
 * select one: they hold different data, or different containers.
 */
export function refuseAmbiguous(request: PlacementRequest, candidates: readonly Candidate[]): void {
  const volumes = volumeNodes(request, candidates);
  const all = candidates.flatMap(({ facts }) => facts?.volumes ?? []);
  const volume = [...volumes.keys()].find((name) =>
    all.some((one) => one.name === name && !one.isShared),
  );
  const name = volume ?? request.networks[0];
  const meant = candidates.filter(
    ({ facts, node }) => facts && ruleViolation(request, node, facts, volumes) === undefined,
  );
  const isSuccessor = ({ facts }: Candidate) =>
    facts?.containers.some(({ id }) => id === request.replaced);
  if (name === undefined || meant.some(isSuccessor)) return;
  const found = meant.map(({ node }) => ({ node, name, id: name }));
  choose(volume === undefined ? 'network' : 'volume', name, found);
}

function resourceShortage(
  request: PlacementRequest,
  node: ClusterNode,
  containers: readonly ContainerFacts[],
): string | undefined {
  for (const port of request.ports) {
    if (containers.some(({ ports }) => ports.includes(port))) return `port ${port} is in use`;
  }
  const { cpus, memory } = reserved(containers);
  if (request.cpus > 0 && cpus + request.cpus > node.cpus) return 'not enough CPU';
  if (request.memory > 0 && memory + request.memory > node.memory) return 'not enough memory';
  return undefined;
}

/** The sum of the containers' limits. */
export function reserved(containers: readonly ContainerFacts[]): { cpus: number; memory: number } {
  return {
    cpus: containers.reduce((sum, { cpus }) => sum + cpus, 0),
    memory: containers.reduce((sum, { memory }) => sum + memory, 0),
  };
}

/** The containers that are running or about to. */
export function active({ containers }: NodeFacts): ContainerFacts[] {
  return containers.filter(({ status }) => !ENDED.includes(status));
}

/** The IDs of the nodes that have each volume. A volume that does not exist can be created anywhere. */
function volumeNodes(
  request: PlacementRequest,
  candidates: readonly Candidate[],
): Map<string, string[]> {
  const places = request.volumes.map((name): [string, string[]] => {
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

/** Patterns match names only: `db*` must not match an ID that happens to start with `db`. */
function meetsAffinity(rule: Rule, node: ClusterNode, facts: NodeFacts): boolean {
  const { value } = rule;
  if (rule.key === 'image') {
    const isHere = facts.images.some((image) => matchesReference(image, value));
    // Without a tag, any image of the repository matches.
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
 * Chooses a new volume's node: one that already has it, else one with other volumes of its project (so
 * that a container can use them all), else the one with the fewest containers.
 */
export function placeVolume(
  request: {
    readonly name: string;
    readonly project: string;
    readonly constraints: readonly Rule[];
  },
  candidates: readonly Candidate[],
): ClusterNode {
  const having = (is: (volume: NodeFacts['volumes'][number]) => boolean) =>
    candidates.filter(({ facts }) => facts?.volumes.some(is));
  const preferred = [
    having(({ name }) => name === request.name),
    having(({ project }) => request.project !== '' && project === request.project),
  ].find(({ length }) => length > 0);
  const { constraints } = request;
  const nothing = { affinities: [], cpus: 0, memory: 0, networks: [], ports: [], volumes: [] };
  const wanted = { ...nothing, image: '', replaced: '', constraints };
  return place(wanted, preferred ?? candidates);
}

/** Throws SWM_FAILED_PRECONDITION if a service publishes one of the ports (`80/tcp`) in ingress mode. */
export function refuseIngressPorts(tx: ReadTx, wanted: readonly string[]): void {
  if (wanted.length === 0) return;
  for (const { endpoint, id, spec } of tx.all('service')) {
    const taken = (endpoint?.ports ?? [])
      .filter(({ publishMode }) => publishMode === PortConfig_PublishMode.INGRESS)
      .map((port) => `${port.publishedPort}/${PortConfig_Protocol[port.protocol]}`)
      .map((port) => port.toLowerCase())
      .find((port) => wanted.includes(port));
    if (taken === undefined) continue;
    const service = spec?.annotations?.name || id;
    const message = `no node fits: service ${service} publishes port ${taken} on all nodes. Choose another port`;
    throw failedPrecondition(message);
  }
}
