import { truncatedList } from '../../../../common/base/text.ts';
import { type Endpoint, type ProbeResult, SMALL_PACKET } from '../facts/probes.ts';
import { error, type Problem, warning } from '../plan/problem.ts';

const MIN_MTU = 1280;

/** `endpoints` have one address each. */
export function* networkProblems(
  endpoints: readonly Endpoint[],
  results: readonly ProbeResult[],
): Iterable<Problem> {
  for (const { name, candidates, isMember } of endpoints) {
    const inbound = results.filter(({ to }) => to === name);
    yield* blockedPorts(name, inbound);
    yield* pathMtuProblems(name, inbound);
    const [address] = candidates;
    if (!address || isMember) continue;
    if (address.mtu < MIN_MTU) {
      const text = `the MTU of ${address.device} is ${address.mtu}`;
      yield error(name, text, `Overlay networks need ${MIN_MTU} or more.`);
    }
  }
  yield* mtuMismatches(endpoints);
}

/** The loss of only large packets is a matter of the MTU. */
export function isBlocked({ failure, size }: ProbeResult): boolean {
  return failure !== '' && size <= SMALL_PACKET;
}

function* blockedPorts(name: string, inbound: readonly ProbeResult[]): Iterable<Problem> {
  const failed = inbound.filter(isBlocked);
  const portOf = ({ port, protocol }: ProbeResult) => `${port}/${protocol}`;
  for (const [port, { ip, failure }] of new Map(failed.map((each) => [portOf(each), each]))) {
    const from = sendersOf(failed.filter((each) => portOf(each) === port));
    if (failure === 'stalled') {
      const text = `connections from ${from} to port ${port} at ${ip} stall`;
      yield error(name, text, "The path may drop large packets: lower the interfaces' MTU.");
    } else {
      const remedy = `Allow ${port} between the machines, in their firewalls and the provider's. If the address is wrong, use --advertise-addr.`;
      yield error(name, `port ${port} at ${ip} is blocked from ${from} (${failure})`, remedy);
    }
  }
}

function pathMtuProblems(name: string, inbound: readonly ProbeResult[]): Problem[] {
  const largest = new Map<string, number>();
  for (const { from, size, failure } of inbound) {
    if (size > 0 && !failure) largest.set(from, Math.max(size, largest.get(from) ?? 0));
  }
  const lost = inbound.filter(({ from, size }) => size > (largest.get(from) ?? Infinity));
  if (lost.length === 0) return [];
  const mtu = Math.min(...lost.map(({ from }) => largest.get(from) ?? 0));
  const size = Math.min(...lost.map((each) => each.size));
  const text = `the path MTU from ${sendersOf(lost)} is too small: packets of ${size} bytes are lost`;
  if (mtu < MIN_MTU) return [error(name, text, `Overlay networks need ${MIN_MTU} or more.`)];
  return [warning(name, text, `Set the MTU of the machines' interfaces to ${mtu}.`)];
}

function mtuMismatches(endpoints: readonly Endpoint[]): Problem[] {
  const links = endpoints.flatMap(({ name, candidates }) =>
    candidates.filter(({ device }) => device).map(({ mtu }) => ({ name, mtu })),
  );
  const largest = Math.max(...links.map(({ mtu }) => mtu));
  const remedy = 'Machines on one link need the same MTU. Across routers, nodes adapt.';
  return links
    .filter(({ mtu }) => mtu < largest && mtu >= MIN_MTU)
    .map(({ name, mtu }) => warning(name, `the MTU is ${mtu}, but ${largest} elsewhere`, remedy));
}

export function sendersOf(results: readonly ProbeResult[]): string {
  return truncatedList([...new Set(results.map(({ from }) => from))], 4);
}
