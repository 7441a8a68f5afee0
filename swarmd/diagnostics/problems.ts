import type { Problem } from '../../common/api/health/diagnostics.ts';
import { append, groupBy } from '../../common/base/group-by.ts';
import type {
  NetworkPaths,
  PathCheck,
  RepairedDrift,
  TracedNetwork,
} from '../../netdriver/index.ts';

/** A node's report on a network, or the error that prevented it. Field names are part of the API. */
export interface NodeReport {
  readonly id: string;
  readonly name: string;
  /** The address at which the managers reach the node. */
  readonly ip?: string;
  /** The addresses of all its interfaces. */
  readonly addresses?: readonly string[];
  /** Undefined if the network is not present on the node. */
  readonly ways?: NetworkPaths | undefined;
  /** Host problems that need an administrator. */
  readonly warnings?: readonly string[];
  readonly error?: string;
  /** The node responds, but the managers have marked it down. */
  readonly isGivenUp?: boolean;
  /** Why the node is unreachable. */
  readonly absence?: Problem;
  readonly repairs?: readonly RepairedDrift[];
  /** Ports of other nodes that this node cannot connect to. */
  readonly closed?: readonly { readonly nodeId: string; readonly port: number }[];
  /** Clock skew: positive if the node is ahead of the manager. */
  readonly aheadMs?: number;
}

/** A problem, and the path to trace for its cause. */
export interface Finding {
  readonly problem: Problem;
  readonly path?: {
    readonly from: NodeReport;
    readonly to: NodeReport;
    /** A TCP port between the hosts; absent for overlay traffic. */
    readonly port?: number;
    /** The fault of a path that partly works: low MTU, packet loss, or no TCP. */
    readonly flaw?: 'size' | 'loss' | 'tcp';
  };
}

/** Clock skew that noticeably affects certificates, logs and ages. */
const CLOCK_ERROR_MS = 10_000;
/** Drift counts as recurring if it was repaired this often within a minute, and this recently. */
const RECURRING = { times: 2, agoMs: 15_000 } as const;

const UNREACHABLE_ADVICE =
  'Check that the node is running, and allow 7946/tcp to it from the managers.';

type Kind = 'gossip' | 'packets' | 'size' | 'loss' | 'tcp';
type Pair = readonly [NodeReport, NodeReport];

interface Fault {
  readonly kind: Kind;
  readonly pair: Pair;
  readonly largest: number;
  /** The loss in one of the two directions. */
  readonly lost?: string;
  /** The later of the two directions' values. */
  readonly agreedAt?: string | undefined;
  /** The earlier of the two directions' values. */
  readonly failingSince?: string | undefined;
}

/** The problems between the nodes of a network. One that a node has with all others is reported once. */
export function findingsOf(reports: readonly NodeReport[]): Finding[] {
  const there = reports.filter(({ ways }) => ways);
  const faults = there.flatMap((a, i) => there.slice(i + 1).flatMap((b) => faultsOf([a, b])));
  const kinds: readonly Kind[] = ['gossip', 'packets', 'size', 'loss', 'tcp'];
  const alone = (problems: readonly Problem[]) => problems.map((problem) => ({ problem }));
  return [
    ...alone(
      reports.flatMap(({ absence, error }) =>
        error ? [unreachableProblem(sentence(error), absence)] : [],
      ),
    ),
    ...alone(reports.flatMap(markedDown)),
    ...alone(reports.flatMap((report) => duplicateAddresses(report, reports))),
    ...reports.flatMap((report) => blockedPorts(report, reports)),
    ...kinds.flatMap((kind) =>
      grouped(
        faults.filter((fault) => fault.kind === kind),
        there.length - 1,
      ),
    ),
    ...alone([
      ...reports.flatMap(clockSkewProblems),
      ...reports.flatMap(({ name, repairs = [] }) => recurrences(name, repairs)),
      ...hostWarnings(reports),
    ]),
  ];
}

/** Each distinct warning once, with the nodes that report it. */
function hostWarnings(reports: readonly NodeReport[]): Problem[] {
  const nodesOf = new Map<string, string[]>();
  for (const { name, warnings = [] } of reports) {
    for (const warning of warnings) append(nodesOf, warning, name);
  }
  return [...nodesOf].map(([text, names]) => ({
    what: `${names.join(', ')}: ${text}`,
    advice: '',
  }));
}

/** Appends the diagnosis of the unreachable node, if there is one. */
export function unreachableProblem(what: string, absence?: Problem): Problem {
  return absence
    ? { ...absence, what: `${what} ${absence.what}` }
    : { what, advice: UNREACHABLE_ADVICE };
}

/** Faults mask each other: a dead or lossy path has no measurable MTU. */
function faultsOf(pair: Pair): Fault[] {
  const [a, b] = pair;
  const ways = [pathTo(a, b), pathTo(b, a)];
  // A node that has just joined the network is not known everywhere yet.
  const known = ways.filter((path) => path !== undefined);
  const largest = Math.min(...known.map((path) => path.largest ?? Infinity));
  const agreedAt = sorted(known, 'agreedAt').at(-1);
  const [failingSince] = sorted(known, 'failingSince');
  const lost = known.find((path) => path.lost)?.lost;
  const faults: Fault[] = [];
  // A blocked port is more specific than a gossip failure, because it has a direction.
  const isClosed = pair.some(({ closed = [] }) => closed.some(({ nodeId }) => isOf(pair, nodeId)));
  if (!isClosed && known.some(({ isAlive }) => !isAlive))
    faults.push({ kind: 'gossip', pair, largest });
  if (known.some(({ replyMs }) => replyMs === undefined)) {
    faults.push({ kind: 'packets', pair, largest, agreedAt, failingSince });
  } else if (!lost && largest < (a.ways?.mtu ?? 0)) faults.push({ kind: 'size', pair, largest });
  if (lost) faults.push({ kind: 'loss', pair, largest, lost });
  else if (known.some(({ losesTcp }) => losesTcp)) {
    // The trace for the cause starts at the first node of the pair.
    faults.push({ kind: 'tcp', pair: ways[0]?.losesTcp ? pair : [b, a], largest });
  }
  return faults;
}

const isOf = (pair: Pair, nodeId: string): boolean => pair.some(({ id }) => id === nodeId);

/** The timestamps that are set, earliest first. */
function sorted<K extends 'agreedAt' | 'failingSince'>(
  all: readonly { readonly [key in K]?: string | undefined }[],
  key: K,
): string[] {
  return all.flatMap((one) => one[key] ?? []).sort();
}

function pathTo(from: NodeReport, to: NodeReport): PathCheck | undefined {
  return from.ways?.ways.find(({ nodeId }) => nodeId === to.id);
}

/** `others` is the number of peers of each node. */
function grouped(faults: readonly Fault[], others: number): Finding[] {
  const left = new Set(faults);
  const findings: Finding[] = [];
  for (const node of new Set(faults.flatMap(({ pair }) => pair))) {
    const own = [...left].filter(({ pair }) => pair.includes(node));
    if (others < 2 || own.length < others) continue;
    for (const fault of own) left.delete(fault);
    findings.push(findingOf(own[0]!, `${node.name} and all other nodes`, own));
  }
  for (const fault of left) {
    const [a, b] = fault.pair;
    findings.push(findingOf(fault, `${a.name} and ${b.name}`, [fault]));
  }
  return findings;
}

function findingOf(fault: Fault, between: string, same: readonly Fault[]): Finding {
  const problem = problemOf(fault, between, same);
  const [from, to] = fault.pair;
  const { kind } = fault;
  if (kind === 'gossip') return { problem };
  return { problem, path: { from, to, ...(kind === 'packets' ? {} : { flaw: kind }) } };
}

function problemOf(
  { kind, lost = '', pair }: Fault,
  between: string,
  same: readonly Fault[],
): Problem {
  const underlay = pair[0].ways ?? { mtu: 0, overhead: 0, dataPathPort: 0, isEsp: false };
  const largest = Math.min(...same.map((fault) => fault.largest));
  switch (kind) {
    case 'gossip':
      return {
        what: `Gossip is failing between ${between}.`,
        advice: 'Allow 7946/tcp in both directions.',
      };
    case 'packets': {
      const { what, advice } = packetsProblem(between, underlay);
      const [since] = sorted(same, 'failingSince');
      const agreedAt = sorted(same, 'agreedAt').at(-1);
      const times = [
        ...(since ? [`Failing since ${since}.`] : []),
        ...(agreedAt ? [`The last key exchange was at ${agreedAt}.`] : []),
      ];
      return { what: [what, ...times].join(' '), advice };
    }
    case 'size':
      return mtuProblem(between, largest, underlay);
    case 'loss':
      return lossProblem(between, lost);
    case 'tcp':
      return protocolProblem(between, 'tcp');
  }
}

/** Whether something keeps reverting the repair. */
function isRecurring({ agoMs, times }: RepairedDrift): boolean {
  return times >= RECURRING.times && agoMs < RECURRING.agoMs;
}

/** One problem per namespace. The host namespace has no name. */
function recurrences(node: string, repairs: readonly RepairedDrift[]): Problem[] {
  return [...groupBy(repairs.filter(isRecurring), ({ netns }) => netns)].map(([netns, own]) =>
    recurringDrift(netns ? `${node}, in namespace ${netns}` : node, own),
  );
}

/** One finding per blocked port, to be traced to the first node that blocks it. */
function blockedPorts(from: NodeReport, reports: readonly NodeReport[]): Finding[] {
  const { closed = [] } = from;
  return [...new Set(closed.map(({ port }) => port))].flatMap((port): Finding[] => {
    const own = closed.filter((one) => one.port === port).map(({ nodeId }) => nodeId);
    const [to, ...others] = reports.filter(({ error, id }) => !error && own.includes(id));
    if (!to) return [];
    const names = [to, ...others].map(({ name }) => name).join(', ');
    const what = `${from.name} cannot connect to port ${port}/tcp on ${names}.`;
    const advice = `Allow ${port}/tcp from ${from.name} to ${names}.`;
    return [{ problem: { what, advice }, path: { from, to, port } }];
  });
}

function markedDown({ isGivenUp, name }: NodeReport): Problem[] {
  if (!isGivenUp) return [];
  const what = `${name} is running, but is marked down because the managers receive no heartbeats from it.`;
  return [{ what, advice: `Check the log on ${name}: journalctl -u swarmd` }];
}

/** A duplicate address makes packets alternate between two hosts. */
function duplicateAddresses(
  { id, ip = '', name }: NodeReport,
  reports: readonly NodeReport[],
): Problem[] {
  const others = reports.filter((one) => one.id !== id && one.addresses?.includes(ip));
  return others.map((other) => ({
    what: `Duplicate address: ${other.name} also has ${ip}, the address of ${name}.`,
    advice: `Remove it from ${other.name}. To find the interface: ip address show to ${ip}`,
  }));
}

function clockSkewProblems({ aheadMs = 0, name }: NodeReport): Problem[] {
  if (Math.abs(aheadMs) < CLOCK_ERROR_MS) return [];
  const seconds = Math.round(Math.abs(aheadMs) / 1_000);
  const side = aheadMs > 0 ? 'ahead of' : 'behind';
  return [
    {
      what: `The clock of ${name} is ${seconds} s ${side} the manager's.`,
      advice: 'Run NTP on all nodes: certificate validation depends on the clock.',
    },
  ];
}

/** Reports drift that swarmd repairs, but that was present when it mattered. */
export function recurringDrift(where: string, damage: readonly RepairedDrift[]): Problem {
  const times = Math.max(...damage.map((one) => one.times));
  const what = damage.map((one) => one.what).join('; ');
  if (times < 2) {
    return {
      what: `On ${where}: ${what}. swarmd has just repaired it.`,
      advice: 'Retry. If it recurs, find the process that changes it.',
    };
  }
  return {
    what: `On ${where}: ${what}. swarmd repaired it ${times} times in the last minute, but it keeps being reverted.`,
    advice:
      'Find the process that changes it, such as a restarting firewall or network manager, or a script.',
  };
}

type Underlay = Pick<TracedNetwork, 'dataPathPort' | 'isEsp' | 'mtu' | 'overhead'>;

/** `between` has the form `a and b`. */
export function packetsProblem(between: string, underlay: Underlay): Problem {
  const { dataPathPort, isEsp } = underlay;
  return {
    what: `Overlay traffic is blocked between ${between}.`,
    advice: `Allow ${isEsp ? 'ESP (IP protocol 50) and ' : ''}${dataPathPort}/udp in both directions.`,
  };
}

export function protocolProblem(between: string, protocol: string): Problem {
  return {
    what: `Overlay pings succeed between ${between}, but ${protocol.toUpperCase()} fails.`,
    advice:
      'NIC checksum offload may be corrupting packets: try ethtool -K DEVICE tx off on both hosts. Otherwise check for filters between them.',
  };
}

export function lossProblem(between: string, lost: string): Problem {
  return {
    what: `Packet loss between ${between}: ${lost} lost.`,
    advice: 'Check the cables and NICs (ip -s link), and whether a host is overloaded.',
  };
}

export function mtuProblem(between: string, largest: number, underlay: Underlay): Problem {
  const { mtu, overhead } = underlay;
  return {
    what: `Packets larger than ${largest} bytes are lost between ${between}; the network's MTU is ${mtu}.`,
    // The option sets the underlay MTU, so it includes the overhead.
    advice:
      'Raise the path MTU, or create networks with ' +
      `--opt com.docker.network.driver.mtu=${largest + overhead}.`,
  };
}

const sentence = (text: string): string =>
  `${text[0]?.toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;

export interface Symptom {
  readonly problem: Problem;
  /** Problems of one `kind` differ only in `where` they were observed. */
  readonly repeat?: { readonly kind: string; readonly where: string };
}

interface Group {
  readonly cause: Problem;
  readonly effects: Set<string>;
  readonly places: Set<string>;
}

/** Merges problems that have the same cause, and repeats of a problem whose cause is unknown. */
export function groupedByCause(
  all: readonly (Symptom & { readonly causes: readonly Problem[] })[],
): Problem[] {
  const groups = new Map<string, Group>();
  const groupOf = (key: string, cause: Problem): Group => {
    const group = groups.get(key) ?? { cause, effects: new Set(), places: new Set() };
    groups.set(key, group);
    return group;
  };
  for (const { causes, problem, repeat } of all) {
    const [first] = causes.map((cause) => groupOf(causeKey(cause), cause));
    if (first) first.effects.add(problem.what);
    else groupOf(repeat?.kind ?? problem.what, problem).places.add(repeat?.where ?? '');
  }
  return [...groups.values()].map(({ cause, effects, places }) => {
    const [, ...others] = places;
    const same = others.length > 0 ? [`The same applies to ${others.join(', ')}.`] : [];
    return { ...cause, what: [...effects, cause.what, ...same].join(' ') };
  });
}

/** One rule or route is one cause, whichever probe's addresses revealed it. */
function causeKey({ what }: Problem): string {
  return what
    .replace(/, from \S+ to \S+$/, '.')
    .replace(/(cannot send to|sends packets for|on the route to) \S+/, '$1');
}
