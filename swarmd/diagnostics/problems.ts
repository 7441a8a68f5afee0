import type {
  NetworkPaths,
  PathCheck,
  RepairedDrift,
  TracedNetwork,
} from '../../netdriver/index.ts';

/** What a node told of a network, or why it told nothing. */
export interface NodeReport {
  readonly id: string;
  readonly name: string;
  /** Where the managers reach it. */
  readonly ip?: string;
  /** All that its devices have. */
  readonly addresses?: readonly string[];
  /** Undefined where the network is not on the node. */
  readonly ways?: NetworkPaths | undefined;
  /** What is wrong there for its administrator to see to. */
  readonly warnings?: readonly string[];
  readonly error?: string;
  /** The managers hold it for down, though it answers. */
  readonly isGivenUp?: boolean;
  /** What others see of a node that did not answer. */
  readonly absence?: Problem;
  readonly repairs?: readonly RepairedDrift[];
  /** Ports of other nodes to which it cannot connect. */
  readonly closed?: readonly { readonly nodeId: string; readonly port: number }[];
  /** By how much its clock is ahead of the manager's. */
  readonly aheadMs?: number;
}

export interface Problem {
  /** A sentence. */
  readonly what: string;
  /** What to do about it; '' when that is in `what`. */
  readonly advice: string;
}

/** A trouble, and the way on which its cause may be found. */
export interface Finding {
  readonly trouble: Problem;
  readonly way?: {
    readonly from: NodeReport;
    readonly to: NodeReport;
    /** Of TCP, between the hosts; without one, it is about packets of the overlay. */
    readonly port?: number;
    /** What is wrong where packets pass: the large ones do not, or not all, or none of TCP. */
    readonly flaw?: 'size' | 'loss' | 'tcp';
  };
}

/** Certificates, logs and the ages of things are wrong by as much. */
const CLOCK_ERROR_MS = 10_000;
/** Repairs of one thing within a minute that are no accident any more, if the last was just now. */
const RECURRING = { times: 2, agoMs: 15_000 } as const;

const AWAY = 'See whether it is on, and let 7946/tcp pass to it from the managers.';

type Kind = 'gossip' | 'packets' | 'size' | 'loss' | 'tcp';
type Pair = readonly [NodeReport, NodeReport];

interface Fault {
  readonly kind: Kind;
  readonly pair: Pair;
  readonly largest: number;
  /** As of one of the ways. */
  readonly lost?: string;
  /** As of the ways, the later one. */
  readonly agreedAt?: string | undefined;
  /** The earlier one. */
  readonly failingSince?: string | undefined;
}

export const problemsOf = (reports: readonly NodeReport[]): Problem[] =>
  findingsOf(reports).map(({ trouble }) => trouble);

/** What is wrong between the nodes of a network, the same trouble of one node with all others once. */
export function findingsOf(reports: readonly NodeReport[]): Finding[] {
  const there = reports.filter(({ ways }) => ways);
  const faults = there.flatMap((a, i) => there.slice(i + 1).flatMap((b) => faultsOf([a, b])));
  const kinds: readonly Kind[] = ['gossip', 'packets', 'size', 'loss', 'tcp'];
  const alone = (troubles: readonly Problem[]) => troubles.map((trouble) => ({ trouble }));
  return [
    ...alone(
      reports.flatMap(({ absence, error }) =>
        error ? [unreachableProblem(sentence(error), absence)] : [],
      ),
    ),
    ...alone(reports.flatMap(givenUp)),
    ...alone(reports.flatMap((report) => twiceTaken(report, reports))),
    ...reports.flatMap((report) => closedDoors(report, reports)),
    ...kinds.flatMap((kind) =>
      grouped(
        faults.filter((fault) => fault.kind === kind),
        there.length - 1,
      ),
    ),
    ...alone([
      ...reports.flatMap(clockTroubles),
      ...reports.flatMap(({ name, repairs = [] }) => recurrences(name, repairs)),
      ...reports.flatMap(({ name, warnings = [] }) =>
        warnings.map((warning) => ({ what: `${name}: ${warning}`, advice: '' })),
      ),
    ]),
  ];
}

/** With what others see of the node, if they were asked. */
export function unreachableProblem(what: string, absence?: Problem): Problem {
  return absence ? { ...absence, what: `${what} ${absence.what}` } : { what, advice: AWAY };
}

/** One cause hides the next: what does not arrive at all, or only by chance, has no largest size. */
function faultsOf(pair: Pair): Fault[] {
  const [a, b] = pair;
  const ways = [wayTo(a, b), wayTo(b, a)];
  // A node that is new to the network is not known everywhere yet.
  const known = ways.filter((way) => way !== undefined);
  const largest = Math.min(...known.map((way) => way.largest ?? Infinity));
  const agreedAt = sorted(known, 'agreedAt').at(-1);
  const [failingSince] = sorted(known, 'failingSince');
  const lost = known.find((way) => way.lost)?.lost;
  const faults: Fault[] = [];
  // Which of both cannot connect to the other says more.
  const isClosed = pair.some(({ closed = [] }) => closed.some(({ nodeId }) => isOf(pair, nodeId)));
  if (!isClosed && known.some(({ isAlive }) => !isAlive))
    faults.push({ kind: 'gossip', pair, largest });
  if (known.some(({ replyMs }) => replyMs === undefined)) {
    faults.push({ kind: 'packets', pair, largest, agreedAt, failingSince });
  } else if (!lost && largest < (a.ways?.mtu ?? 0)) faults.push({ kind: 'size', pair, largest });
  if (lost) faults.push({ kind: 'loss', pair, largest, lost });
  else if (known.some(({ losesTcp }) => losesTcp)) {
    // The cause is looked for from the first of the pair.
    faults.push({ kind: 'tcp', pair: ways[0]?.losesTcp ? pair : [b, a], largest });
  }
  return faults;
}

const isOf = (pair: Pair, nodeId: string): boolean => pair.some(({ id }) => id === nodeId);

/** The times that are there, the earliest first. */
function sorted<K extends 'agreedAt' | 'failingSince'>(
  all: readonly { readonly [key in K]?: string | undefined }[],
  key: K,
): string[] {
  return all.flatMap((one) => one[key] ?? []).sort();
}

function wayTo(from: NodeReport, to: NodeReport): PathCheck | undefined {
  return from.ways?.ways.find(({ nodeId }) => nodeId === to.id);
}

/** `others`: how many nodes each one has to do with. */
function grouped(faults: readonly Fault[], others: number): Finding[] {
  const left = new Set(faults);
  const findings: Finding[] = [];
  for (const node of new Set(faults.flatMap(({ pair }) => pair))) {
    const own = [...left].filter(({ pair }) => pair.includes(node));
    if (others < 2 || own.length < others) continue;
    for (const fault of own) left.delete(fault);
    findings.push(findingOf(own[0]!, `${node.name} and all others`, own));
  }
  for (const fault of left) {
    const [a, b] = fault.pair;
    findings.push(findingOf(fault, `${a.name} and ${b.name}`, [fault]));
  }
  return findings;
}

function findingOf(fault: Fault, between: string, same: readonly Fault[]): Finding {
  const trouble = troubleOf(fault, between, same);
  const [from, to] = fault.pair;
  const { kind } = fault;
  if (kind === 'gossip') return { trouble };
  return { trouble, way: { from, to, ...(kind === 'packets' ? {} : { flaw: kind }) } };
}

function troubleOf(
  { kind, lost = '', pair }: Fault,
  between: string,
  same: readonly Fault[],
): Problem {
  const underlay = pair[0].ways ?? { mtu: 0, overhead: 0, dataPathPort: 0, isEsp: false };
  const largest = Math.min(...same.map((fault) => fault.largest));
  switch (kind) {
    case 'gossip':
      return {
        what: `${between} do not hear each other.`,
        advice: 'Let 7946/tcp pass in both directions.',
      };
    case 'packets': {
      const { what, advice } = packetsProblem(between, underlay);
      const [since] = sorted(same, 'failingSince');
      const agreedAt = sorted(same, 'agreedAt').at(-1);
      const times = [
        ...(since ? [`It has been so since ${since}.`] : []),
        ...(agreedAt ? [`They last agreed on keys at ${agreedAt}.`] : []),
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

/** Whether somebody undoes it again and again. */
function isRecurring({ agoMs, times }: RepairedDrift): boolean {
  return times >= RECURRING.times && agoMs < RECURRING.agoMs;
}

/** One for each namespace; that of the host has no name. */
function recurrences(node: string, repairs: readonly RepairedDrift[]): Problem[] {
  const found = repairs.filter(isRecurring);
  return [...new Set(found.map(({ netns }) => netns))].map((netns) => {
    const where = netns ? `${node}, in the namespace ${netns}` : node;
    const own = found.filter((one) => one.netns === netns);
    return recurringDrift(where, own);
  });
}

/** Each port once, with the first node on which it is closed to this one. */
function closedDoors(from: NodeReport, reports: readonly NodeReport[]): Finding[] {
  const { closed = [] } = from;
  return [...new Set(closed.map(({ port }) => port))].flatMap((port): Finding[] => {
    const own = closed.filter((one) => one.port === port).map(({ nodeId }) => nodeId);
    const [to, ...others] = reports.filter(({ error, id }) => !error && own.includes(id));
    if (!to) return [];
    const names = [to, ...others].map(({ name }) => name).join(', ');
    const what = `${from.name} cannot connect to port ${port}/tcp of ${names}.`;
    const advice = `Let ${port}/tcp pass from ${from.name} to ${names}.`;
    return [{ trouble: { what, advice }, way: { from, to, port } }];
  });
}

function givenUp({ isGivenUp, name }: NodeReport): Problem[] {
  if (!isGivenUp) return [];
  const what = `${name} is down for the managers, because it does not report to them, though it runs.`;
  return [{ what, advice: `See on ${name}: journalctl -u swarmd` }];
}

/** Packets for one go now here, now there. */
function twiceTaken({ id, ip = '', name }: NodeReport, reports: readonly NodeReport[]): Problem[] {
  const others = reports.filter((one) => one.id !== id && one.addresses?.includes(ip));
  return others.map((other) => ({
    what: `${other.name} has the address of ${name} as well, ${ip}.`,
    advice: `Take it away on ${other.name}: ip address show to ${ip}`,
  }));
}

function clockTroubles({ aheadMs = 0, name }: NodeReport): Problem[] {
  if (Math.abs(aheadMs) < CLOCK_ERROR_MS) return [];
  const seconds = Math.round(Math.abs(aheadMs) / 1_000);
  const side = aheadMs > 0 ? 'ahead of' : 'behind';
  return [
    {
      what: `The clock of ${name} is ${seconds} s ${side} that of the manager.`,
      advice: 'Have all nodes set their clocks by NTP: certificates are valid by them.',
    },
  ];
}

/** What swarmd repairs, and is missing all the same when it counts. */
export function recurringDrift(where: string, damage: readonly RepairedDrift[]): Problem {
  const times = Math.max(...damage.map((one) => one.times));
  const what = damage.map((one) => one.what).join('; ');
  if (times < 2) {
    return {
      what: `On ${where}: ${what}. swarmd has repaired it just now.`,
      advice: 'Ask again. If it is so again, find out who changes it.',
    };
  }
  return {
    what: `On ${where}: ${what}. swarmd repaired it ${times} times within a minute, and it is undone again.`,
    advice:
      'Find out who changes it: a firewall or network manager that starts again, or a script.',
  };
}

type Underlay = Pick<TracedNetwork, 'dataPathPort' | 'isEsp' | 'mtu' | 'overhead'>;

/** `between` is as in `a and b`. */
export function packetsProblem(between: string, underlay: Underlay): Problem {
  const { dataPathPort, isEsp } = underlay;
  return {
    what: `Packets of overlay networks do not pass between ${between}.`,
    advice: `Let ${isEsp ? 'ESP (IP protocol 50) and ' : ''}${dataPathPort}/udp pass in both directions.`,
  };
}

export function protocolProblem(between: string, protocol: string): Problem {
  return {
    what: `Pings of overlay networks pass between ${between}, and ${protocol.toUpperCase()} does not.`,
    advice:
      'A network card may spoil checksums: try ethtool -K DEVICE tx off on both hosts. Else see what filters between them.',
  };
}

export function lossProblem(between: string, lost: string): Problem {
  return {
    what: `Some packets get lost between ${between}: ${lost}.`,
    advice: 'See cables and network cards (ip -s link), and whether a host is overloaded.',
  };
}

export function mtuProblem(between: string, largest: number, underlay: Underlay): Problem {
  const { mtu, overhead } = underlay;
  return {
    what: `Packets above ${largest} of ${mtu} bytes get lost between ${between}.`,
    // The option is about the packets between the nodes.
    advice:
      'Let the path carry larger packets, or make networks with ' +
      `--opt com.docker.network.driver.mtu=${largest + overhead}.`,
  };
}

const sentence = (text: string): string =>
  `${text[0]?.toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
