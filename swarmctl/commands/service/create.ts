import { type Command, Option } from 'commander';
import type {
  EndpointPort,
  ServiceMode,
  ServiceSpec,
  Ulimit,
} from '../../../common/api/docker/objects.ts';
import { hasSchedule } from '../../../common/formats/cron/labels.ts';
import { CliError } from '../../base/cli-error.ts';
import { ULIMIT } from '../../options/container-values.ts';
import { ENV, environment } from '../../options/environment.ts';
import { MOUNT } from '../../options/mount.ts';
import { collect, collectParsed, toMap } from '../../options/parse.ts';
import { parsePublish } from '../../options/publish.ts';
import { type Context, print } from '../../output/context.ts';
import { printServicePlan } from '../../service/dry-run.ts';
import { authHeaders, pinImage } from '../../service/pin-image.ts';
import { waitUntilConverged } from '../../service/progress/progress.ts';
import { applyRouteFlags, takeRoutesQuery, waitForServiceRoutes } from '../../service/routes.ts';
import {
  type FileFlag,
  type NetworkFlag,
  parseFile,
  parseNetwork,
  resolveFiles,
  resolveNetworks,
} from '../../service/spec/attachments.ts';
import { addCommonFlags, addUpdateFlags, type CommonFlags } from '../../service/spec/flags.ts';
import {
  changeGenericResources,
  type GenericResource,
  parseGenericResource,
} from '../../service/spec/generic-resources.ts';
import { addOptionFlags, applyOptionFlags } from '../../service/spec/option-flags.ts';
import { applyPolicyFlags } from '../../service/spec/policy-flags.ts';
import { applyCommonFlags } from '../../service/spec/spec.ts';
import { hostLine, type Preference, parsePreference } from '../../service/spec/values.ts';
import { requireSpecSupport } from '../../service/support.ts';
import { withRoutedOrder } from '../../service/update-order.ts';
import { printWarnings, type Warned } from '../../service/warnings.ts';

interface CreateFlags extends CommonFlags {
  capAdd: string[];
  capDrop: string[];
  config: FileFlag[];
  constraint: string[];
  containerLabel: string[];
  dns: string[];
  dnsOption: string[];
  dnsSearch: string[];
  env: string[];
  envFile: string[];
  genericResource: GenericResource[];
  group: string[];
  host: string[];
  label: string[];
  mode: string;
  mount: Record<string, unknown>[];
  name?: string;
  network: NetworkFlag[];
  placementPref: Preference[];
  publish: EndpointPort[];
  route: string[];
  secret: FileFlag[];
  sysctl: string[];
  ulimit: Ulimit[];
}

const MODES = ['replicated', 'global', 'replicated-job', 'global-job', 'cron'];

export function register(service: Command, context: Context): void {
  const command = service
    .command('create')
    .description('Create a service')
    .argument('<image>')
    .argument('[command...]', "command and arguments; overrides the image's CMD")
    .passThroughOptions()
    .option('--cap-add <capability>', 'add a Linux capability', collect, [])
    .option('--cap-drop <capability>', 'drop a Linux capability', collect, [])
    .option(
      '--config <config>',
      'mount a config: NAME, or source=…,target=…',
      collectParsed(parseFile),
      [],
    )
    .option(
      '--constraint <expression>',
      'placement constraint, e.g. node.role==worker',
      collect,
      [],
    )
    .option('--container-label <key=value>', 'set a label on the containers', collect, [])
    .option('--dns <ip>', 'add a DNS server', collect, [])
    .option('--dns-option <option>', 'add a resolv.conf option', collect, [])
    .option('--dns-search <domain>', 'add a DNS search domain', collect, [])
    .option(...ENV)
    .option('--env-file <file>', 'read environment variables from a file', collect, [])
    .option(
      '--generic-resource <kind=count>',
      'reserve generic resources per task, e.g. gpu=1',
      collectParsed(parseGenericResource),
      [],
    )
    .option('--group <group>', 'add a supplementary group', collect, [])
    .option('--host <host:ip>', 'add an /etc/hosts entry', collect, [])
    .option('-l, --label <key=value>', 'set a label on the service', collect, [])
    .addOption(new Option('--mode <mode>', 'service mode').choices(MODES).default('replicated'))
    .option(...MOUNT)
    .option('--name <name>', 'service name')
    .option(
      '--network <network>',
      'attach to a network: NAME, or name=…,alias=…',
      collectParsed(parseNetwork),
      [],
    )
    .option(
      '--placement-pref <pref>',
      'placement preference: spread=node.labels.NAME',
      collectParsed(parsePreference),
      [],
    )
    .option(
      '-p, --publish <port>',
      'publish a port: [[IP:]PUBLISHED:]TARGET[/PROTOCOL], or target=…,published=…,ip=…,allow=CIDR',
      collectParsed(parsePublish),
      [],
    )
    .option(
      '--route <route>',
      'serve a container port over HTTPS by host name: HOST[/PATH]:PORT[,OPTION=VALUE…], or host=…,port=…',
      collect,
      [],
    )
    .option(
      '--secret <secret>',
      'mount a secret: NAME, or source=…,target=…',
      collectParsed(parseFile),
      [],
    )
    .option('--sysctl <key=value>', 'set a kernel parameter (sysctl)', collect, [])
    .option(...ULIMIT);
  addUpdateFlags(addOptionFlags(addCommonFlags(command), 'create')).action(
    async (image: string, args: string[], flags: CreateFlags) =>
      create(context, image, args, flags),
  );
}

async function create(
  context: Context,
  image: string,
  args: readonly string[],
  flags: CreateFlags,
) {
  if (flags.mode === 'cron' && flags.schedule === undefined && !hasSchedule(toMap(flags.label))) {
    throw new CliError('--mode cron requires --schedule, e.g. --schedule "30 2 * * *"');
  }
  const bare = await bareSpec(context, image, args, flags);
  const routed = await applyRouteFlags(context, bare, flags.route);
  const flagged = applyOptionFlags(applyCommonFlags(routed, flags), flags);
  const wanted = await applyPolicyFlags(context, withRoutedOrder(bare, flagged, flags), flags);
  await requireSpecSupport(context, [wanted]);
  const spec = await pinImage(context, wanted, flags.resolveImage !== false);
  const request = {
    query: takeRoutesQuery(flags),
    body: spec,
    headers: await authHeaders(context, spec, flags),
  };
  if (flags.dryRun) return printServicePlan(context, '/services/plan', request);
  const { ID, ...answer } = await context.api.post<{ ID: string } & Warned>(
    '/services/create',
    request,
  );
  printWarnings(context, answer);
  print(context, ID);
  if (flags.detach) return;
  await waitUntilConverged(context, ID, flags);
  await waitForServiceRoutes(context, ID, { spec }, flags);
}

async function bareSpec(
  context: Context,
  image: string,
  args: readonly string[],
  flags: CreateFlags,
): Promise<ServiceSpec> {
  const [networks, secrets, configs] = await Promise.all([
    resolveNetworks(context, flags.network),
    resolveFiles(context, 'secret', flags.secret),
    resolveFiles(context, 'config', flags.config),
  ]);
  return {
    Name: flags.name ?? '',
    Labels: toMap(flags.label),
    TaskTemplate: {
      ContainerSpec: {
        Image: image,
        Labels: toMap(flags.containerLabel),
        ...(args.length > 0 ? { Args: [...args] } : {}),
        Env: environment(flags.envFile, flags.env, context),
        Groups: flags.group,
        Mounts: flags.mount,
        Secrets: secrets,
        Configs: configs,
        Hosts: flags.host.map(hostLine),
        DNSConfig: {
          Nameservers: flags.dns,
          Search: flags.dnsSearch,
          Options: flags.dnsOption,
        },
        Sysctls: toMap(flags.sysctl),
        CapabilityAdd: flags.capAdd,
        CapabilityDrop: flags.capDrop,
        Ulimits: flags.ulimit,
      },
      ...changeGenericResources(undefined, flags.genericResource),
      Placement: { Constraints: flags.constraint, Preferences: flags.placementPref },
      Networks: networks,
      ForceUpdate: 0,
    },
    Mode: modeOf(flags.mode),
    EndpointSpec: { Mode: 'vip', Ports: flags.publish },
  };
}

function modeOf(mode: string): ServiceMode {
  if (mode === 'global') return { Global: {} };
  if (mode === 'global-job') return { GlobalJob: {} };
  if (mode === 'replicated-job' || mode === 'cron')
    return { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } };
  return { Replicated: { Replicas: 1 } };
}
