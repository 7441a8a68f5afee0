// Which networks a caller may create, and which a service may join under which DNS names.

import { VIP_OPTION } from '../../../common/docker/networks/network-options.ts';
import type {
  NetworkAttachmentConfig,
  NetworkSpec,
  ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { Driver, IPAMOptions } from '../../../proto/gen/swarm/types.ts';
import { hostnameOf } from '../../model/networks/dns-names.ts';
import { findNetwork, isOverlay } from '../../model/networks/networks.ts';
import { isSharedWith, ownershipOf } from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { PREDEFINED_LABEL } from '../network.ts';
import { dnsNameViolations } from './dns-names.ts';
import {
  asPrivilege,
  fields,
  harmless,
  keysAmong,
  privilege,
  refusedIf,
  type Violation,
} from './rules.ts';
import { accessViolations, type Context, nameViolations, owns } from './scope.ts';

/** Not the VXLAN ID, for one, which could be that of another network. */
const OVERLAY_OPTION =
  /^(encrypted|swarm\.balancer\.scheduler|com\.docker\.network\.(driver\.mtu|container_iface_prefix))$/;

export const networkViolations = fields<NetworkSpec>({
  // `judge` checks the name and labels of every kind.
  annotations: harmless,
  driverConfig: fields<Driver>({
    name: refusedIf((name) => name !== 'overlay', 'its driver is not overlay'),
    options: keysAmong(OVERLAY_OPTION, 'driver option'),
  }),
  ipv4Disabled: harmless,
  ipv6Enabled: harmless,
  internal: harmless,
  attachable: harmless,
  ipam: fields<IPAMOptions>({ driver: harmless, configs: harmless }),
  ingress: refusedIf(Boolean, 'it is an ingress network'),
  configFrom: refusedIf(Boolean, "it takes its settings from a node's network"),
});

/** `attachmentViolations` judges the values. */
export const attachmentFields = fields<NetworkAttachmentConfig>({
  target: harmless,
  aliases: harmless,
  addresses: harmless,
  driverAttachmentOpts: harmless,
});

/** The aliases and addresses of `stored` may stay: what another stack does later must not block updates. */
export function* attachmentViolations(
  context: Context,
  spec: ServiceSpec,
  stored: ServiceSpec | undefined,
): Iterable<Violation> {
  const { tx } = context;
  for (const attachment of attachmentsOf(spec)) {
    const { target } = attachment;
    const network = findNetwork(tx, target);
    if (!network) {
      yield* nameViolations(context, `network ${target}`, target);
      continue;
    }
    const { name = '', labels = {} } = network.spec?.annotations ?? {};
    const what = `network ${name}`;
    const ownership = ownershipOf('network', network);
    if (
      PREDEFINED_LABEL in labels ||
      !(isOverlay(network) || isSharedWith(ownership, context.stack))
    ) {
      yield privilege('network', network.id, `${what} belongs to the nodes`);
      continue;
    }
    yield* asPrivilege(
      { capability: 'network', value: network.id },
      accessViolations(context, what, ownership),
    );

    const before = attachmentsOf(stored).find((one) => findNetwork(tx, one.target) === network);
    const kept = before ? addressesOf(before) : [];
    for (const address of owns(context, ownership.stack) ? [] : addressesOf(attachment)) {
      if (kept.includes(address)) continue;
      yield privilege('address', [network.id, address], `it chooses its address on ${what}`);
    }
    const known = before ? dnsNamesOf(stored, before) : [];
    const added = dnsNamesOf(spec, attachment).filter((name) => !known.includes(name));
    yield* dnsNameViolations(context, network, added);
  }
}

/** DNS resolves a task's hostname like an alias. */
function dnsNamesOf(spec: ServiceSpec | undefined, { aliases }: NetworkAttachmentConfig): string[] {
  const names = [nameOf(spec), ...aliases, hostnameOf(spec?.task, nameOf(spec))];
  return [...new Set(names.filter(Boolean).map((name) => name.toLowerCase()))];
}

function addressesOf({ addresses, driverAttachmentOpts }: NetworkAttachmentConfig): string[] {
  const vip = driverAttachmentOpts[VIP_OPTION];
  return vip === undefined ? [...addresses] : [...addresses, vip];
}

function attachmentsOf(spec: ServiceSpec | undefined): NetworkAttachmentConfig[] {
  return [...(spec?.task?.networks ?? []), ...(spec?.networks ?? [])];
}
