// Which networks a caller may create, and which a service may join under which DNS names.

import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import { VIP_OPTION } from '../../../common/docker/network-options.ts';
import type { Network, Service } from '../../../proto/gen/swarm/objects.ts';
import type {
  NetworkAttachmentConfig,
  NetworkSpec,
  ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { Driver, IPAMOptions } from '../../../proto/gen/swarm/types.ts';
import { findNetwork } from '../../model/networks.ts';
import { containerOf } from '../../model/specs.ts';
import { stackOf } from '../../store/index-keys.ts';
import { PREDEFINED_LABEL } from '../network.ts';
import { fields, harmless, keysAmong, refusedIf } from './rules.ts';
import {
  type Context,
  isReservedBy,
  isShared,
  nameViolations,
  owns,
  useViolations,
} from './scope.ts';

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
): Iterable<string> {
  const { tx } = context;
  for (const attachment of attachmentsOf(spec)) {
    const { target, aliases } = attachment;
    const network = findNetwork(tx, target);
    if (!network) {
      yield* nameViolations(context, `network ${target}`, target);
      continue;
    }
    const { name = '', labels = {} } = network.spec?.annotations ?? {};
    const what = `network ${name}`;
    const isOverlay = (network.spec?.driverConfig?.name || 'overlay') === 'overlay';
    if (PREDEFINED_LABEL in labels || !(isOverlay || isShared(context, labels))) {
      yield `${what} belongs to the nodes`;
      continue;
    }
    yield* useViolations(context, what, labels);

    const before = attachmentsOf(stored).find((one) => findNetwork(tx, one.target) === network);
    const isOwn = owns(context, labels[STACK_LABEL]);
    const kept = before ? addressesOf(before) : [];
    if (!isOwn && addressesOf(attachment).some((address) => !kept.includes(address))) {
      yield `it chooses its address on ${what}`;
    }
    // DNS resolves a task's hostname like an alias.
    const names = [...aliases, hostnameOf(spec)];
    const known = before ? [...before.aliases, hostnameOf(stored)] : [];
    const added = names.filter((name) => name !== '' && !known.includes(name));
    const taken = added.length > 0 ? foreignNames(context, network) : [];
    for (const name of added) {
      const isTaken = taken.some((other) => mayResolveAs(name, other));
      if (isTaken || (!isOwn && mayShadow(context, name))) {
        yield `the name ${name} on ${what} could shadow one that another stack uses`;
      }
    }
  }
}

/** With the placeholders whose values are no choice of the caller's written as `<field>`. */
function hostnameOf(spec: ServiceSpec | undefined): string {
  return (containerOf(spec)?.hostname ?? '')
    .replace(/\{\{\s*\.Service\.Name\s*\}\}/g, () => spec?.annotations?.name ?? '')
    .replace(/\{\{\s*\.\w+\.(ID|Hostname|Slot)\s*\}\}/g, '<$1>');
}

function mayResolveAs(name: string, other: string): boolean {
  const withoutNumbers = (text: string) => text.replace(/(\d|<Slot>)+/g, '0');
  const [a, b] = name.includes('<Slot>') ? [name, other].map(withoutNumbers) : [name, other];
  return name.includes('{{') || a?.toLowerCase() === b?.toLowerCase();
}

/** Whether an alias is an external domain name, or one that another stack reserves. */
function mayShadow(context: Context, alias: string): boolean {
  return (
    alias.includes('.') ||
    context.stacks.some((stack) => !owns(context, stack) && isReservedBy(stack, alias))
  );
}

/** The names that other stacks' services on `network` resolve, there or on their other networks. */
function foreignNames(context: Context, network: Network): string[] {
  const foreignOn = (networkId: string): Service[] =>
    context.tx
      .find('service', { networkId })
      .filter((service) => !owns(context, stackOf('service', service)));
  const visible = new Set(
    foreignOn(network.id).flatMap(({ spec }) => attachmentsOf(spec).map(({ target }) => target)),
  );
  return [...visible].flatMap((networkId) =>
    foreignOn(networkId).flatMap(({ spec }) => [
      spec?.annotations?.name ?? '',
      ...attachmentsOf(spec).flatMap(({ target, aliases }) =>
        target === networkId ? aliases : [],
      ),
    ]),
  );
}

function addressesOf({ addresses, driverAttachmentOpts }: NetworkAttachmentConfig): string[] {
  const vip = driverAttachmentOpts[VIP_OPTION];
  return vip === undefined ? [...addresses] : [...addresses, vip];
}

function attachmentsOf(spec: ServiceSpec | undefined): NetworkAttachmentConfig[] {
  return [...(spec?.task?.networks ?? []), ...(spec?.networks ?? [])];
}
