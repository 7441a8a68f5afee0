// A stack's revision as a Compose file. The managers store the resolved model, never the file's text.
import { Document, isScalar, visit } from 'yaml';
import type { RevisionSpec, StackNetwork } from '../../common/api/stacks/stack.ts';
import { Declarations } from './declarations.ts';
import { servicesOf } from './service.ts';
import { type Mapping, pruned, userLabels } from './values.ts';

/** Short lists of words read better on one line. */
const FLOW_KEYS = ['command', 'entrypoint', 'test', 'before', 'after'];

export function composeFile(stack: string, spec: RevisionSpec): string {
  const declared = new Declarations(stack);
  for (const network of spec.Networks) declared.add('networks', network.Name, networkOf(network));
  const own = spec.Networks.map(({ Name }) => Name);
  const services = spec.Services.flatMap((service) => servicesOf(service, declared, own));
  const project = pruned({ name: stack, services: Object.fromEntries(services) });
  const document = new Document(
    { ...project, ...declared.sections() },
    // Other tools read YAML 1.1, in which `no` and `80:80` are not strings.
    { aliasDuplicateObjects: false, compat: 'yaml-1.1' },
  );
  visit(document, {
    Scalar(position, node) {
      // Compose interpolates values, and the stored ones are resolved already.
      if (position !== 'key' && typeof node.value === 'string')
        node.value = node.value.split('$').join('$$');
    },
    Seq(_, node, path) {
      const { key } = path.at(-1) as { key?: unknown };
      node.flow = isScalar(key) && FLOW_KEYS.includes(`${key.value}`);
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

function networkOf(network: StackNetwork): Mapping {
  const { Options, Labels, Internal, Attachable, EnableIPv4, EnableIPv6, IPAM } = network;
  return {
    driver_opts: Options,
    internal: Internal || undefined,
    attachable: Attachable || undefined,
    enable_ipv4: EnableIPv4 === false ? false : undefined,
    enable_ipv6: EnableIPv6 || undefined,
    ipam: {
      driver: IPAM?.Driver,
      options: IPAM?.Options,
      config: IPAM?.Config?.map(({ Subnet, IPRange, Gateway, AuxiliaryAddresses }) => ({
        subnet: Subnet || undefined,
        ip_range: IPRange || undefined,
        gateway: Gateway || undefined,
        aux_addresses: AuxiliaryAddresses,
      })),
    },
    labels: userLabels(Labels),
  };
}
