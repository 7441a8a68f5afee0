import { type Command, InvalidArgumentError } from 'commander';
import type { Info, Swarm } from '../../../common/api/docker/objects.ts';
import { capitalize } from '../../../common/base/text.ts';
import {
  addAddressOptions,
  type JoinFlags,
  printJoinCommand,
  type Role,
  tokenOf,
} from '../../cluster/swarm/join.ts';
import {
  addSpecOptions,
  changesDataPath,
  emptySpec,
  printUnlockKey,
  requireDataPath,
  specOf,
  updateSwarm,
  withFiles,
} from '../../cluster/swarm/spec.ts';
import { collectCsv, parseCount } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { printVersionWarnings } from '../../output/objects/version-warnings.ts';
import { confirmRemoval } from '../node-removal.ts';

/** Registered under `swarm` and at the top level. */
export function register(parent: Command, context: Context): void {
  addInit(parent, context);
  addJoin(parent, context);
  addJoinToken(parent, context);
  addLeave(parent, context);
}

function addInit(parent: Command, context: Context): void {
  const command = parent
    .command('init')
    .description('Create a swarm with this node as its first manager');
  addAddressOptions(command)
    .option(
      '--data-path-port <port>',
      'UDP port for VXLAN traffic, 1024 to 49151; 0 selects 4789',
      parseCount,
      0,
    )
    .option(
      '--default-addr-pool <cidr>',
      'address pool that network subnets are allocated from',
      collectCsv,
      [],
    )
    .option(
      '--default-addr-pool-mask-length <n>',
      'prefix length of IPv4 subnets allocated from the pool',
      parseCount,
      24,
    )
    .option('--force-new-cluster', 'recover from quorum loss by making this node the only manager');
  addSpecOptions(command).action(async (flags) => {
    if (changesDataPath(flags)) await requireDataPath(context);
    const body = {
      ListenAddr: flags.listenAddr,
      AdvertiseAddr: flags.advertiseAddr ?? '',
      DataPathAddr: flags.dataPathAddr ?? '',
      DataPathPort: flags.dataPathPort,
      ForceNewCluster: flags.forceNewCluster ?? false,
      // Beside this `false`, the one in the spec counts as unset.
      AutoLockManagers: flags.autolock === false ? undefined : (flags.autolock ?? false),
      Availability: givenAvailability(command),
      DefaultAddrPool: flags.defaultAddrPool,
      SubnetSize: flags.defaultAddrPoolMaskLength,
      Spec: specOf(await withFiles(flags), emptySpec()),
    };
    const id = await context.api.post<string>('/swarm/init', { body });
    print(context, `Swarm initialized: current node (${id}) is now a manager.\n`);
    await printJoinCommand(context, 'worker');
    print(
      context,
      "\nTo add a manager to this swarm, run 'swarmctl join-token manager' and follow the instructions.",
    );
    if (flags.autolock) await printUnlockKey(context);
  });
}

function addJoin(parent: Command, context: Context): void {
  const command = parent
    .command('join')
    .description('Join a swarm as a worker or a manager')
    .argument('<host:port>', 'address of a manager')
    .requiredOption('--token <token>', 'join token, from `swarmctl join-token`');
  addAddressOptions(command).action(
    async (remote: string, flags: JoinFlags & { token: string }) => {
      const body = {
        ListenAddr: flags.listenAddr,
        AdvertiseAddr: flags.advertiseAddr ?? '',
        DataPathAddr: flags.dataPathAddr ?? '',
        RemoteAddrs: [remote],
        JoinToken: flags.token,
        Availability: givenAvailability(command),
      };
      await context.api.post('/swarm/join', { body });
      const info = await context.api.get<Info>('/info');
      const role = info.Swarm.ControlAvailable ? 'manager' : 'worker';
      print(context, `This node joined a swarm as a ${role}.`);
      printVersionWarnings(context, info);
    },
  );
}

function addJoinToken(parent: Command, context: Context): void {
  parent
    .command('join-token')
    .description('Print the join command for a new node, or rotate its token')
    .argument('<worker|manager>', 'role of the joining node', parseRole)
    .option('-q, --quiet', 'print only the token')
    .option('--rotate', 'generate a new token and invalidate the old one')
    .action(async (role: Role, flags) => {
      if (flags.rotate) {
        await updateSwarm(context, (spec) => spec, { [`rotate${capitalize(role)}Token`]: true });
        if (!flags.quiet) print(context, `Successfully rotated ${role} join token.\n`);
      }
      if (flags.quiet) print(context, tokenOf(await context.api.get<Swarm>('/swarm'), role));
      else await printJoinCommand(context, role);
    });
}

function addLeave(parent: Command, context: Context): void {
  parent
    .command('leave')
    .description('Leave the swarm')
    .option('-f, --force', 'leave even if this node is a manager, ignoring warnings')
    .action(async (flags) => {
      await confirmRemoval(context, '/swarm/leave', flags);
      await context.api.post('/swarm/leave', { query: flags.force ? { force: 1 } : {} });
      print(context, 'Node left the swarm.');
    });
}

/** Not the default, which would change or contradict the availability of a member. */
function givenAvailability(command: Command): string {
  return command.getOptionValueSource('availability') === 'default'
    ? ''
    : command.getOptionValue('availability');
}

function parseRole(value: string): Role {
  if (value === 'worker' || value === 'manager') return value;
  throw new InvalidArgumentError(`unknown role ${value}`);
}
