import type { Command } from 'commander';
import type {
  ContainerSpec,
  EndpointPort,
  ServiceObject,
  ServiceSpec,
  TaskTemplate,
  Ulimit,
} from '../../../common/api/docker/objects.ts';
import { RELEASES_FEATURE_LEVEL } from '../../../common/api/workloads/releases.ts';
import { splitPair } from '../../../common/base/text.ts';
import { incremented } from '../../../common/formats/json/large-integer.ts';
import { CliError } from '../../base/cli-error.ts';
import { parseUlimit } from '../../options/container-values.ts';
import { environment } from '../../options/environment.ts';
import { parseMount } from '../../options/mount.ts';
import { collect, collectParsed, toMap } from '../../options/parse.ts';
import { type PortRemoval, parsePortRemoval, parsePublish } from '../../options/publish.ts';
import { RESTORE_ACCESS } from '../../options/restore-access.ts';
import { type Context, print } from '../../output/context.ts';
import { hasRoutes } from '../../output/objects/routes.ts';
import { DRY_RUN } from '../../service/dry-run.ts';
import { type FileKind, usedVersionNames } from '../../service/file-versions.ts';
import { authHeaders, pinImage } from '../../service/pin-image.ts';
import { waitUntilConverged } from '../../service/progress/progress.ts';
import { waitedForSetting } from '../../service/progress/setting.ts';
import { rollback } from '../../service/rollback.ts';
import {
  applyRouteFlags,
  takeRoutesQuery,
  waitForRestoredRoutes,
  waitForServiceRoutes,
} from '../../service/routes.ts';
import { stacksOf, watchSite } from '../../service/site.ts';
import {
  type FileFlag,
  type NetworkFlag,
  parseFile,
  parseNetwork,
  resolveFiles,
  resolveNetworks,
} from '../../service/spec/attachments.ts';
import {
  addCommonFlags,
  addUpdateFlags,
  type CommonFlags,
  splitCommand,
} from '../../service/spec/flags.ts';
import {
  changeGenericResources,
  type GenericResource,
  parseGenericResource,
} from '../../service/spec/generic-resources.ts';
import {
  changeKeyed,
  changeList,
  changeMap,
  changePorts,
  constraintKey,
  removeHosts,
} from '../../service/spec/list-changes.ts';
import { missingRemovals } from '../../service/spec/missing-removals.ts';
import { addOptionFlags, applyOptionFlags } from '../../service/spec/option-flags.ts';
import { applyPolicyFlags, refuseManualScale } from '../../service/spec/policy-flags.ts';
import { applyCommonFlags } from '../../service/spec/spec.ts';
import { hostLine, type Preference, parsePreference } from '../../service/spec/values.ts';
import { submitUpdate } from '../../service/submit-update.ts';
import { requireSupport } from '../../service/support.ts';
import { withRoutedOrder } from '../../service/update-order.ts';
import { printWarnings } from '../../service/warnings.ts';

interface UpdateFlags extends CommonFlags {
  args?: string;
  force?: boolean;
  image?: string;
  rollback?: boolean;
  skipResponseCheck?: boolean;
  configAdd: FileFlag[];
  genericResourceAdd: GenericResource[];
  mountAdd: Record<string, unknown>[];
  networkAdd: NetworkFlag[];
  placementPrefAdd: Preference[];
  placementPrefRm: Preference[];
  publishAdd: EndpointPort[];
  publishRm: PortRemoval[];
  routeAdd: string[];
  routeRm: string[];
  secretAdd: FileFlag[];
  ulimitAdd: Ulimit[];
  /** capAdd, capDrop, constraintAdd, constraintRm, envAdd, envRm, … as they are given. */
  [list: string]: unknown;
}

/** String list options, exposed as `--X-add` and `--X-rm`: name, value syntax, noun for the help. */
const LISTS = [
  ['constraint', '<expression>', 'a placement constraint'],
  ['container-label', '<key=value>', 'a container label'],
  ['dns', '<ip>', 'a DNS server'],
  ['dns-option', '<option>', 'a resolv.conf option'],
  ['dns-search', '<domain>', 'a DNS search domain'],
  ['env', '<key=value>', 'an environment variable'],
  ['group', '<group>', 'a supplementary group'],
  ['host', '<host:ip>', 'an /etc/hosts entry'],
  ['label', '<key=value>', 'a service label'],
  ['sysctl', '<key=value>', 'a kernel parameter (sysctl)'],
] as const;

export function register(service: Command, context: Context): void {
  const command = service
    .command('update')
    .description('Update a service')
    .argument('<service>')
    .option('--args <command>', 'replace the arguments of the container command')
    .option('--force', 'redeploy the tasks even if the spec is unchanged')
    .option('--image <image>', 'new image for the tasks')
    .option('--rollback', 'roll back to the previous spec')
    .option(
      '--skip-response-check',
      'do not check the responses of this release; alone, accept a rejected release that is held',
    )
    .option('--cap-add <capability>', 'add a Linux capability', collect, [])
    .option('--cap-drop <capability>', 'drop a Linux capability', collect, [])
    .option('--config-add <config>', 'add a config', collectParsed(parseFile), [])
    .option('--config-rm <name>', 'remove a config', collect, [])
    .option(
      '--generic-resource-add <kind=count>',
      'add or update a generic resource reservation',
      collectParsed(parseGenericResource),
      [],
    )
    .option('--generic-resource-rm <kind>', 'remove a generic resource reservation', collect, [])
    .option('--mount-add <mount>', 'add a mount', collectParsed(parseMount), [])
    .option('--mount-rm <target>', 'remove a mount', collect, [])
    .option('--network-add <network>', 'attach to a network', collectParsed(parseNetwork), [])
    .option('--network-rm <network>', 'detach from a network', collect, [])
    .option(
      '--placement-pref-add <pref>',
      'add a placement preference',
      collectParsed(parsePreference),
      [],
    )
    .option(
      '--placement-pref-rm <pref>',
      'remove a placement preference',
      collectParsed(parsePreference),
      [],
    )
    .option(
      '--publish-add <port>',
      'publish a port; same syntax as "service create --publish"',
      collectParsed(parsePublish),
      [],
    )
    .option(
      '--publish-rm <port>',
      'unpublish a port: TARGET[/PROTOCOL], or the syntax of --publish-add; ip= and iface= remove only that address',
      collectParsed(parsePortRemoval),
      [],
    )
    .option(
      '--route-add <route>',
      'add a route, or replace the one with the same host and path; same syntax as "service create --route"',
      collect,
      [],
    )
    .option('--route-rm <host[/path]>', 'remove a route', collect, [])
    .option('--secret-add <secret>', 'add a secret', collectParsed(parseFile), [])
    .option('--secret-rm <name>', 'remove a secret', collect, [])
    .option('--ulimit-add <name=soft[:hard]>', 'add a ulimit', collectParsed(parseUlimit), [])
    .option('--ulimit-rm <name>', 'remove a ulimit', collect, []);
  for (const [name, value, noun] of LISTS) {
    command.option(`--${name}-add ${value}`, `add or update ${noun}`, collect, []);
    command.option(`--${name}-rm <key>`, `remove ${noun}`, collect, []);
  }
  addUpdateFlags(addOptionFlags(addCommonFlags(command), 'update')).action(
    (name: string, flags: UpdateFlags) => update(context, name, flags),
  );
  service
    .command('rollback')
    .description('Roll back a service to its previous spec')
    .argument('<service>')
    .option('-d, --detach', 'return without waiting for the service to converge')
    .option(...DRY_RUN)
    .option('-q, --quiet', 'do not print progress')
    .option(
      '--release',
      'restore the earlier release, even after a scale or another setting; keeps the replica count',
    )
    .option(...RESTORE_ACCESS)
    .action((name: string, flags) => rollback(context, name, flags));
}

async function update(context: Context, name: string, given: UpdateFlags): Promise<void> {
  if (given.rollback) return rollback(context, name, given);
  if (given.skipResponseCheck)
    await requireSupport(context, RELEASES_FEATURE_LEVEL, '--skip-response-check');
  const service = await context.api.get<ServiceObject>(`/services/${encodeURIComponent(name)}`);
  const container = service.Spec.TaskTemplate.ContainerSpec;
  const flags = {
    ...given,
    secretRm: await usedVersionNames(context, 'secret', container, strings(given, 'secretRm')),
    configRm: await usedVersionNames(context, 'config', container, strings(given, 'configRm')),
  };
  printWarnings(context, { Warnings: missingRemovals(service.Spec, flags) });
  const listed = await applyLists(context, service.Spec, flags);
  const routed = await applyRouteFlags(context, listed, flags.routeAdd, flags.routeRm);
  const flagged = applyOptionFlags(applyCommonFlags(routed, flags), flags);
  const changed = await applyPolicyFlags(
    context,
    withRoutedOrder(service.Spec, flagged, flags),
    flags,
  );
  if (flags.replicas !== undefined) refuseManualScale(service, flags.replicas, changed);
  const resolve = flags.image !== undefined && flags.resolveImage !== false;
  const request = {
    query: {
      registryAuthFrom: 'spec',
      ...takeRoutesQuery(flags),
      ...(flags.skipResponseCheck && { skipResponseCheck: '1' }),
    },
    body: await pinImage(context, changed, resolve, service.Spec),
    headers: await authHeaders(context, changed, flags),
  };
  const isChecked = !(
    flags.dryRun ||
    flags.detach ||
    flags.skipResponseCheck ||
    flags.replicas === 0
  );
  const confirmSite = await watchSite(context, stacksOf(isChecked ? [service] : []));
  await submitUpdate(context, service, request, flags);
  if (flags.dryRun) return;
  print(context, name);
  if (flags.detach || (await waitedForSetting(context, service, flags))) return;
  await waitUntilConverged(context, service.ID, flags, service).catch(async (error: unknown) => {
    if (hasRoutes(changed) || hasRoutes(service.Spec))
      await waitForRestoredRoutes(context, service.ID);
    throw error;
  });
  await waitForServiceRoutes(context, service.ID, { spec: changed, replaced: service.Spec }, flags);
  await confirmSite({ done: `service ${service.Spec.Name} is updated`, quiet: flags.quiet });
}

const PLAIN_PORT = { HostAddresses: [], PreferLocal: false, ProxyProtocol: 0, Allow: [] };

const strings = (flags: UpdateFlags, name: string) => (flags[name] ?? []) as string[];

async function applyLists(
  context: Context,
  spec: ServiceSpec,
  flags: UpdateFlags,
): Promise<ServiceSpec> {
  return {
    ...spec,
    Labels: changeMap(spec.Labels, toMap(strings(flags, 'labelAdd')), strings(flags, 'labelRm')),
    TaskTemplate: await changeTask(context, spec.TaskTemplate, flags),
    EndpointSpec: {
      ...spec.EndpointSpec,
      Ports: changePorts(
        spec.EndpointSpec?.Ports ?? [],
        // Set the defaults explicitly, since an omitted field would keep its old value.
        flags.publishAdd.map((port) => ({ ...PLAIN_PORT, ...port })),
        flags.publishRm,
      ),
    },
  };
}

async function changeTask(
  context: Context,
  task: TaskTemplate,
  flags: UpdateFlags,
): Promise<TaskTemplate> {
  const container = task.ContainerSpec;
  if (!container) throw new CliError('only container services can be updated');
  const { Placement: placement } = task;
  const spread = (preference: Preference) => preference.Spread.SpreadDescriptor;
  return {
    ...task,
    ContainerSpec: await changeContainer(context, container, flags),
    ...changeGenericResources(
      task.Resources,
      flags.genericResourceAdd,
      strings(flags, 'genericResourceRm'),
    ),
    Placement: {
      ...placement,
      Constraints: changeKeyed(
        placement?.Constraints,
        [...new Set(strings(flags, 'constraintAdd'))],
        strings(flags, 'constraintRm').map(constraintKey),
        constraintKey,
      ),
      Preferences: changeKeyed(
        placement?.Preferences,
        flags.placementPrefAdd,
        flags.placementPrefRm.map(spread),
        spread,
      ),
    },
    Networks: await changeNetworks(context, task, flags),
    ForceUpdate: flags.force ? incremented(task.ForceUpdate ?? 0) : (task.ForceUpdate ?? 0),
  };
}

async function changeNetworks(context: Context, task: TaskTemplate, flags: UpdateFlags) {
  const [added, removed] = await Promise.all([
    resolveNetworks(context, flags.networkAdd),
    resolveNetworks(
      context,
      strings(flags, 'networkRm').map((Target) => ({ Target })),
    ),
  ]);
  const gone = removed.map(({ Target }) => Target);
  for (const { Target } of added) {
    if ((task.Networks ?? []).some((n) => n.Target === Target) && !gone.includes(Target)) {
      throw new CliError('service is already attached to network');
    }
  }
  return changeKeyed(task.Networks, added, gone, ({ Target }) => Target);
}

async function changeContainer(
  context: Context,
  container: ContainerSpec,
  flags: UpdateFlags,
): Promise<ContainerSpec> {
  const [secrets, configs] = await Promise.all([
    resolveFiles(context, 'secret', flags.secretAdd),
    resolveFiles(context, 'config', flags.configAdd),
  ]);
  // An added file replaces the version of it that the service has.
  const replaced = async (kind: FileKind) => {
    const sources = flags[`${kind}Add`].map(({ source }) => source);
    const used = await usedVersionNames(context, kind, container, sources);
    return [...strings(flags, `${kind}Rm`), ...used];
  };
  const list = (before: readonly string[] | undefined, name: string) =>
    changeList(before, strings(flags, `${name}Add`), strings(flags, `${name}Rm`));
  const map = (before: Record<string, string> | undefined, name: string) =>
    changeMap(before, toMap(strings(flags, `${name}Add`)), strings(flags, `${name}Rm`));
  const variables = environment([], strings(flags, 'envAdd'), context);
  const dns = container.DNSConfig;
  return {
    ...container,
    ...(flags.image === undefined ? {} : { Image: flags.image }),
    ...(flags.args === undefined ? {} : { Args: splitCommand(flags.args) }),
    Env: changeKeyed(container.Env, variables, strings(flags, 'envRm'), (e) => splitPair(e)[0]),
    Labels: map(container.Labels, 'containerLabel'),
    Sysctls: map(container.Sysctls, 'sysctl'),
    Groups: list(container.Groups, 'group'),
    Hosts: changeList(
      removeHosts(container.Hosts ?? [], strings(flags, 'hostRm')),
      strings(flags, 'hostAdd').map(hostLine),
      [],
    ),
    DNSConfig: {
      Nameservers: list(dns?.Nameservers, 'dns'),
      Search: list(dns?.Search, 'dnsSearch'),
      Options: list(dns?.Options, 'dnsOption'),
    },
    Mounts: changeKeyed(container.Mounts, flags.mountAdd, strings(flags, 'mountRm'), (mount) =>
      String(mount['Target']),
    ),
    Secrets: changeKeyed(container.Secrets, secrets, await replaced('secret'), (s) =>
      String(s['SecretName']),
    ),
    Configs: changeKeyed(container.Configs, configs, await replaced('config'), (c) =>
      String(c['ConfigName']),
    ),
    Ulimits: changeKeyed(
      container.Ulimits,
      flags.ulimitAdd,
      strings(flags, 'ulimitRm'),
      ({ Name }) => Name,
    ),
    CapabilityAdd: changeList(
      container.CapabilityAdd,
      strings(flags, 'capAdd'),
      strings(flags, 'capDrop'),
    ),
    CapabilityDrop: changeList(
      container.CapabilityDrop,
      strings(flags, 'capDrop'),
      strings(flags, 'capAdd'),
    ),
  };
}
