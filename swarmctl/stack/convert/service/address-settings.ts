/** Variables that rely on Compose's addresses, where a service's name, address and source address are one. */

import { definedServices, type ServiceScope } from '../scope.ts';

const LISTENS =
  /(?<!ADVERTISED?)(^|[_.])(LISTEN(ERS)?|BIND)([_.](ADDR(ESS(ES)?)?|HOST|IP|\w+_URLS))?$/i;
const TRUSTS = /TRUSTED_?(PROX|IP|NET)|ALLOW_IPS|REAL_IP_FROM|MYNETWORKS/i;
const DOCKER_RANGE = /^172\.(1[6-9]|2\d|3[01])\./;

export function warnOfAddressSettings(scope: ServiceScope): void {
  for (const [name, value] of Object.entries(scope.service.environment ?? {})) {
    const words = value?.match(/[\w.-]+/g) ?? [];
    const problem =
      (LISTENS.test(name) && listenProblem(scope, words)) ||
      (TRUSTS.test(name) && trustProblem(scope, words));
    if (problem) scope.report.at('environment', name).warn(problem);
  }
}

function listenProblem(
  { key, service }: ServiceScope,
  words: readonly string[],
): string | undefined {
  const hasVip = !service.network_mode && service.deploy?.endpoint_mode !== 'dnsrr';
  if (!hasVip || !words.includes(key) || service.hostname?.split('.')[0] === key) return undefined;
  return `${key} resolves to a VIP, which a server cannot bind: use 0.0.0.0, or set \`hostname: ${key}\``;
}

function trustProblem(
  { stack, service }: ServiceScope,
  words: readonly string[],
): string | undefined {
  const { services, networks = {} } = stack.project;
  if (service.network_mode || words.includes('10.0.0.0')) return undefined;
  const vips = definedServices(stack)
    .flatMap((one) => Object.values(one.networks ?? {}))
    .map((attachment) => attachment?.ipv4_address);
  if (words.some((word) => Object.hasOwn(services, word) || vips.includes(word)))
    return "connections come from a load balancer, not from that service's address: trust the network's subnet";
  const hasSubnets = Object.values(networks).some(({ ipam }) => ipam?.config?.length);
  if (hasSubnets || !words.some((word) => DOCKER_RANGE.test(word))) return undefined;
  return "the stack's networks are not in Docker's range: trust the cluster's address pool, by default 10.0.0.0/8";
}
