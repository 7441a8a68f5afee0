import type { Problem } from '../../../common/api/health/diagnostics.ts';
import type { Misroute } from '../../../netdriver/index.ts';

/** Descriptions of the errors of connect(2) and of route lookups. */
export const FAILURES: Readonly<Record<string, string>> = {
  EHOSTUNREACH: 'the host is unreachable',
  ENETUNREACH: 'there is no route',
  EPERM: 'a firewall rule blocks it',
  EACCES: 'a prohibit route matches',
  EINVAL: 'a blackhole route matches',
  EADDRNOTAVAIL: 'its ephemeral ports for this destination are exhausted',
};

/** `where` is a label such as `web.1 on node-1`. */
export function misrouteProblem(where: string, misroute: Misroute): Problem {
  const { address, bytes, device, failure, flow, leads, neighbour, netns, network, setting } =
    misroute;
  const inside = netns ? ` -n ${netns}` : '';
  if (setting) {
    const isIpv6 = setting.includes('ipv6');
    const program = netns ? `ip netns exec ${netns} sysctl` : 'sysctl';
    return {
      what: isIpv6
        ? `${where} has IPv6 disabled by sysctl ${setting}.`
        : `${where} drops packets because of sysctl ${setting}.`,
      advice: `Run there: ${program} -w ${setting.replace(/\d$/, (digit) => (digit === '0' ? '1' : '0'))}${isIpv6 ? ', then restore its addresses.' : ''}`,
    };
  }
  if (device) {
    const { is, name } = device;
    const [key = ''] = is.split(' ');
    const usual = key === 'arp' ? 'arp on' : `mtu ${bytes}`;
    const what = `Interface ${name} of ${where}, on the route to ${address}, has ${is}.`;
    return { what, advice: `Run there: ip${inside} link set dev ${name} ${usual}` };
  }
  if (neighbour) {
    const what = `${where} has a permanent neighbour entry: ${neighbour}.`;
    const entry = neighbour.replace(/ lladdr .*/, '');
    const advice = `If the MAC address is wrong, delete the entry there: ip${inside} neigh del ${entry}`;
    return { what, advice };
  }
  if (flow && misroute.lacksSource) {
    return {
      what: `${where} does not have its data path address ${flow.source}.`,
      advice: `Restore the address. If it belongs to a NAT router, the router must forward ${flow.port}/udp to the host.`,
    };
  }
  const kind = flow ? ` from ${flow.source} ipproto udp dport ${flow.port}` : '';
  const advice =
    `Run ip${inside} route get ${address}${kind} there, and remove the conflicting route or rule ` +
    `(ip${inside} route, ip${inside} rule).`;
  if (failure === 'ENETUNREACH') {
    return {
      what: `${where} cannot send to ${address}: ${FAILURES[failure]}.`,
      advice: `Check for a missing route or an unreachable rule there: ip${inside} route, ip${inside} rule`,
    };
  }
  if (failure) {
    // This was a route lookup, without neighbour resolution.
    const why = failure === 'EHOSTUNREACH' ? 'an unreachable route matches' : FAILURES[failure];
    return { what: `${where} cannot send to ${address}: ${why ?? failure}.`, advice };
  }
  const what = `A route on ${where} sends packets for ${address} to ${leads}, although that subnet is on ${network}.`;
  return { what, advice };
}
