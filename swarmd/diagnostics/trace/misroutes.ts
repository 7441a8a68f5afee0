import type { Misroute } from '../../../netdriver/index.ts';
import type { Problem } from '../problems.ts';

/** Errors of connect(2) and of the search for a route, and what they say here. */
export const FAILURES: Readonly<Record<string, string>> = {
  EHOSTUNREACH: 'nobody answers for the address',
  ENETUNREACH: 'there is no route',
  EPERM: 'a rule forbids to send it',
  EACCES: 'a route forbids it',
  EINVAL: 'a route throws it away',
  EADDRNOTAVAIL: 'all its ports for connections to there are in use',
};

/** `where` is as in `web.1 on node-1`. */
export function misrouteProblem(where: string, detour: Misroute): Problem {
  const { address, bytes, device, failure, flow, leads, neighbour, netns, network, setting } =
    detour;
  const inside = netns ? ` -n ${netns}` : '';
  if (setting) {
    const isIpv6 = setting.includes('ipv6');
    const program = netns ? `ip netns exec ${netns} sysctl` : 'sysctl';
    return {
      what: isIpv6
        ? `${where} has IPv6 turned off by the setting ${setting}.`
        : `${where} throws packets away, because of the setting ${setting}.`,
      advice: `Change it there: ${program} -w ${setting.replace(/\d$/, (digit) => (digit === '0' ? '1' : '0'))}${isIpv6 ? ', then give it its addresses again.' : ''}`,
    };
  }
  if (device) {
    const { is, name } = device;
    const [key = ''] = is.split(' ');
    const usual = key === 'arp' ? 'arp on' : `mtu ${bytes}`;
    const what = `The device ${name} of ${where}, by which packets go to ${address}, has ${is}.`;
    return { what, advice: `Change it there: ip${inside} link set dev ${name} ${usual}` };
  }
  if (neighbour) {
    const what = `${where} has a neighbour that somebody wrote down for good: ${neighbour}.`;
    const entry = neighbour.replace(/ lladdr .*/, '');
    const advice = `If that is not its hardware address, remove it there: ip${inside} neigh del ${entry}`;
    return { what, advice };
  }
  if (flow && detour.lacksSource) {
    return {
      what: `${where} does not have its data path address ${flow.source}.`,
      advice: `Give it that address again. If a router has it for that host, it must pass ${flow.port}/udp on.`,
    };
  }
  const kind = flow ? ` from ${flow.source} ipproto udp dport ${flow.port}` : '';
  const advice =
    `See there ip${inside} route get ${address}${kind}, and remove the route or rule that is in the way ` +
    `(ip${inside} route, ip${inside} rule).`;
  if (failure) {
    // Only routes were asked, and no neighbour.
    const why = failure === 'EHOSTUNREACH' ? 'a route calls it unreachable' : FAILURES[failure];
    return { what: `${where} cannot send to ${address}: ${why ?? failure}.`, advice };
  }
  const what = `A route on ${where} leads what is for ${address} to ${leads}, though its network is on ${network}.`;
  return { what, advice };
}
