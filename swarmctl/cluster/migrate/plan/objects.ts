// The networks, secrets and configs to create. One that the target has is never changed.

import type {
  NetworkAttachmentConfig,
  NetworkObject,
  ServiceSpec,
} from '../../../../common/api/docker/objects.ts';
import { STACK_LABEL, type StackNetwork } from '../../../../common/api/stacks/stack.ts';
import { compact } from '../../../../common/base/compact.ts';
import { encryptionOf } from '../../../../common/docker/networks/network-options.ts';
import { formatIp, overlaps, parseSubnet } from '../../../../common/net/cidr.ts';
import { unfoldSidecars } from '../../../stack/convert/service/sidecars.ts';
import { type FileKind, type FileObject, LABELS, type Source } from '../model.ts';
import type { Scope } from './scope.ts';
import type { Workload } from './workloads.ts';

type Pool = NonNullable<NonNullable<StackNetwork['IPAM']>['Config']>[number];

interface AttachedNetwork {
  readonly ID: string;
  readonly Spec?: { readonly IPAMOptions?: { readonly Configs?: readonly Pool[] } };
}

export interface ObjectPlan {
  readonly networks: readonly StackNetwork[];
  readonly secret: readonly FileObject[];
  readonly config: readonly FileObject[];
}

const VNI_OPTION = 'com.docker.network.driver.overlay.vxlanid_list';
export const PREDEFINED = ['host', 'bridge', 'none'];

export function attachmentsOf(spec: ServiceSpec): readonly NetworkAttachmentConfig[] {
  return spec.TaskTemplate.Networks ?? spec.Networks ?? [];
}

/** The source IDs of a service's networks, secrets and configs. */
export function referencesOf(spec: ServiceSpec): string[] {
  const { Secrets = [], Configs = [] } = spec.TaskTemplate.ContainerSpec ?? {};
  return [
    ...attachmentsOf(spec).map(({ Target }) => Target),
    ...Secrets.map(({ SecretID = '' }) => SecretID),
    ...Configs.map(({ ConfigID = '' }) => ConfigID),
  ];
}

/** Before 0.5.0, an import left a marker config instead of a record. */
export function isImportedStack(
  { source, target }: Pick<Scope, 'source' | 'target'>,
  stack: string | undefined,
): boolean {
  return (
    target.records.has(stack ?? '') ||
    target.config.some(
      ({ Spec: { Labels } }) =>
        Labels?.[LABELS.origin] === source.cluster.ID && Labels[STACK_LABEL] === stack,
    )
  );
}

/** A Compose service may have become a sidecar. */
export function specAtTarget(
  { target }: Pick<Scope, 'target'>,
  { name, stack }: Pick<Workload, 'name' | 'stack'>,
): ServiceSpec | undefined {
  const related = target.services.filter(
    ({ Spec }) => Spec.Name === name || (stack && Spec.Labels?.[STACK_LABEL] === stack),
  );
  return unfoldSidecars(stack ?? '', new Map(related.map(({ Spec }) => [Spec.Name, Spec]))).get(
    name,
  );
}

export function isImported(scope: Scope, { name, stack }: Workload): boolean {
  const labels = specAtTarget(scope, { name, stack })?.Labels;
  return stack
    ? isImportedStack(scope, stack) && labels?.[STACK_LABEL] === stack
    : labels?.[LABELS.origin] === scope.source.cluster.ID;
}

export function planObjects(scope: Scope, ids: readonly string[]): ObjectPlan {
  const { source } = scope;
  const files = (kind: FileKind) =>
    source[kind].filter((file) => ids.includes(file.ID) && needsFile(scope, kind, file));
  const networks = source.networks
    .filter(({ Id, Name, Ingress }) => ids.includes(Id) && !Ingress && !PREDEFINED.includes(Name))
    .flatMap((network) => planNetwork(scope, network) ?? []);
  return { networks, secret: files('secret'), config: files('config') };
}

function needsFile(scope: Scope, kind: FileKind, { ID, Spec }: FileObject): boolean {
  const { Name, Labels, Data, Driver, Templating } = Spec;
  const present = scope.target[kind].find((one) => one.Spec.Name === Name)?.Spec;
  if (present) {
    const origin = present.Labels?.[LABELS.origin];
    // A deploy of the stack's Compose file replaces the labels of its secrets.
    const isSame =
      kind === 'config'
        ? present.Data === Data
        : origin === ID || (!origin && isImportedStack(scope, Labels?.[STACK_LABEL]));
    if (!isSame)
      refuseExisting(
        scope,
        kind,
        Name,
        kind === 'config' ? 'has other content' : 'may have another value',
      );
    return false;
  }
  if (kind === 'config' || !(Driver?.Name || Templating?.Name)) return true;
  const cause = Driver?.Name
    ? `comes from the plugin ${Driver.Name}`
    : 'is a template, which Docker does not reveal';
  scope.blockers.add(
    `secret ${Name} ${cause}: create it here with "swarmctl secret create", then add --use-existing ${Name}`,
  );
  return false;
}

function planNetwork(scope: Scope, network: NetworkObject): StackNetwork | undefined {
  const { source, target, blockers } = scope;
  const { Name, Driver, Internal, Attachable, EnableIPv6, Labels } = network;
  const { [VNI_OPTION]: _allocated, ...Options } = network.Options ?? {};
  const present = target.networks.find((one) => one.Name === Name);
  if (present) {
    const traits = (one: NetworkObject) =>
      `${[one.Driver, one.Internal, encryptionOf(one.Options ?? {}), one.Labels?.[STACK_LABEL]]}`;
    if (traits(present) !== traits(network))
      refuseExisting(scope, 'network', Name, 'has other settings');
    return undefined;
  }
  const remedy = `create an overlay network ${Name} here, then add --use-existing ${Name}`;
  if (Driver !== 'overlay') {
    blockers.add(`network ${Name} has the driver ${Driver}, which is not carried: ${remedy}`);
    return undefined;
  }
  const Config = chosenPools(source, network);
  for (const { Subnet } of Config) {
    const other = target.networks.find(
      (one) => one.Scope === 'swarm' && poolsOf(one).some((pool) => overlap(pool.Subnet, Subnet)),
    );
    if (!other) continue;
    blockers.add(
      `subnet ${Subnet} of network ${Name} overlaps network ${other.Name} here: remove that, or ${remedy}`,
    );
    return undefined;
  }
  return {
    Name,
    Driver,
    Options,
    Internal,
    Attachable,
    EnableIPv6,
    Labels: Labels ?? {},
    ...(Config.length > 0 && { IPAM: { Config } }),
  };
}

/**
 * The subnets that a user asked for. An allocated one must stay out of the spec, or the network would
 * differ from its Compose file. Only tasks show the spec; without one, the default pool decides.
 */
function chosenPools({ tasks, cluster }: Source, network: NetworkObject): Pool[] {
  const attached = tasks
    .flatMap(({ NetworksAttachments = [] }) =>
      NetworksAttachments.map(({ Network }) => Network as AttachedNetwork),
    )
    .find(({ ID }) => ID === network.Id);
  const isChosen = ({ Subnet = '' }: Pool) =>
    attached
      ? attached.Spec?.IPAMOptions?.Configs?.some((pool) => pool.Subnet === Subnet)
      : !(
          Subnet.endsWith(`/${cluster.SubnetSize ?? 24}`) &&
          (cluster.DefaultAddrPool ?? ['10.0.0.0/8']).some((pool) => overlap(pool, Subnet))
        );
  return poolsOf(network)
    .filter(isChosen)
    .map((pool) => {
      const subnet = parseSubnet(pool.Subnet ?? '');
      const byDefault = subnet && formatIp({ family: subnet.family, value: subnet.first + 1n });
      return compact({ ...pool, Gateway: pool.Gateway === byDefault ? undefined : pool.Gateway });
    });
}

const poolsOf = ({ IPAM }: NetworkObject): readonly Pool[] => IPAM.Config ?? [];

function overlap(a = '', b = ''): boolean {
  const [first, second] = [parseSubnet(a), parseSubnet(b)];
  return Boolean(first && second && overlaps(first, second));
}

function refuseExisting(
  { choices, blockers }: Scope,
  kind: string,
  name: string,
  difference: string,
): void {
  if (!choices.useExisting.includes(name))
    blockers.add(
      `${kind} ${name} exists here and ${difference}: remove it, or add --use-existing ${name}`,
    );
}
