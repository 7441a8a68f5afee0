import type { Command } from 'commander';
import type { Context } from './output/context.ts';

/** A module of `commands/`: adds what it defines to `swarmctl`, or to a group like `swarmctl container`. */
type Load = () => Promise<{
  readonly register: (parent: Command, context: Context) => void;
}>;

interface Group {
  readonly description: string;
  readonly commands: Table;
  /** What to use instead of `WRITE_VERBS`, for a group that lacks them. */
  readonly writeHint?: string;
}

/** Where commands are defined, by their names and aliases. */
type Table = Readonly<Record<string, Load | Group>>;

/** Help lists a group without its commands. */
const HELP_FLAGS = ['-h', '--help'];
const WRITE_VERBS = ['add', 'create', 'update', 'rm', 'remove', 'delete'];

const MEMBERSHIP: Table = {
  'init join join-token leave': () => import('./commands/swarm/swarm.ts'),
  ca: () => import('./commands/swarm/ca.ts'),
};

const CONTAINERS: Table = {
  'run create': () => import('./commands/container/run.ts'),
  exec: () => import('./commands/container/exec.ts'),
  'attach start': () => import('./commands/container/attach.ts'),
  logs: () => import('./commands/container/logs.ts'),
  'stop restart kill pause unpause rm remove rename wait': () =>
    import('./commands/container/state.ts'),
  port: () => import('./commands/container/port.ts'),
  top: () => import('./commands/container/top.ts'),
  stats: () => import('./commands/container/stats.ts'),
  cp: () => import('./commands/container/copy.ts'),
  'commit diff export': () => import('./commands/container/filesystem.ts'),
  update: () => import('./commands/container/update.ts'),
};

const IMAGES: Table = {
  build: () => import('./commands/image/build.ts'),
  history: () => import('./commands/image/history.ts'),
  'load save import': () => import('./commands/image/transfer.ts'),
};

const SYSTEM: Table = {
  info: () => import('./commands/system/info.ts'),
  events: () => import('./commands/system/events.ts'),
};

const PROGRAM: Table = {
  cluster: {
    description: 'Set up and maintain machines over SSH',
    commands: {
      create: () => import('./commands/cluster/create.ts'),
      add: () => import('./commands/cluster/add.ts'),
      check: () => import('./commands/cluster/check.ts'),
      migrate: () => import('./commands/cluster/migrate.ts'),
      upgrade: () => import('./commands/cluster/upgrade.ts'),
      reboot: () => import('./commands/cluster/reboot.ts'),
      'remove rm': () => import('./commands/cluster/remove.ts'),
      destroy: () => import('./commands/cluster/destroy.ts'),
    },
  },
  swarm: {
    description: 'Manage the swarm',
    commands: {
      ...MEMBERSHIP,
      update: () => import('./commands/swarm/update.ts'),
      'unlock unlock-key': () => import('./commands/swarm/lock.ts'),
      backup: () => import('./commands/swarm/backup.ts'),
      recover: () => import('./commands/swarm/recover.ts'),
    },
  },
  ...MEMBERSHIP,
  node: () => import('./commands/node.ts'),
  network: () => import('./commands/network/network.ts'),
  service: {
    description: 'Manage services',
    commands: {
      create: () => import('./commands/service/create.ts'),
      'update rollback': () => import('./commands/service/update.ts'),
      'ls list ps': () => import('./commands/service/list.ts'),
      'inspect rm remove scale': () => import('./commands/service/service.ts'),
      promote: () => import('./commands/service/promote.ts'),
      logs: () => import('./commands/service/logs.ts'),
      rebalance: () => import('./commands/service/rebalance.ts'),
      stats: () => import('./commands/service/stats.ts'),
    },
  },
  stack: {
    description: 'Deploy and manage applications from Compose files',
    commands: {
      'deploy up': () => import('./commands/stack/deploy.ts'),
      'ls list': () => import('./commands/stack/list.ts'),
      'services ps logs': () => import('./commands/stack/services.ts'),
      exec: () => import('./commands/stack/exec.ts'),
      cp: () => import('./commands/stack/copy.ts'),
      config: () => import('./commands/stack/config.ts'),
      limits: () => import('./commands/stack/limits.ts'),
      'history rollback': () => import('./commands/stack/history.ts'),
      run: () => import('./commands/stack/run.ts'),
      'stop start restart': () => import('./commands/stack/lifecycle.ts'),
      pull: () => import('./commands/stack/pull.ts'),
      down: () => import('./commands/stack/down.ts'),
      'rm remove': () => import('./commands/stack/remove.ts'),
    },
  },
  route: {
    description: 'Inspect HTTP routes and configure entry nodes',
    writeHint: 'Routes belong to services: use --route-add or --route-rm of service update.',
    commands: {
      'ls list inspect': () => import('./commands/route/list.ts'),
      logs: () => import('./commands/route/logs.ts'),
      config: () => import('./commands/route/config.ts'),
    },
  },
  cert: {
    description: 'Manage the HTTPS certificates of routes',
    writeHint: 'Certificates follow routes. For your own, add cert=SECRET to the route.',
    commands: { 'ls list renew root': () => import('./commands/cert.ts') },
  },
  user: {
    description: 'Manage users and their credentials',
    commands: {
      'create ls list inspect update rm remove': () => import('./commands/user/user.ts'),
      config: () => import('./commands/user/config.ts'),
      'renew certificate token': () => import('./commands/user/credentials.ts'),
    },
  },
  context: {
    description: 'Choose the cluster that commands go to',
    commands: {
      'ls list show inspect': () => import('./commands/context/list.ts'),
      'use rm remove': () => import('./commands/context/use.ts'),
      'create import': () => import('./commands/context/create.ts'),
    },
  },
  owner: () => import('./commands/owner.ts'),
  whoami: () => import('./commands/user/whoami.ts'),
  job: () => import('./commands/job.ts'),
  'alert webhook': () => import('./commands/alerts.ts'),
  container: {
    description: 'Manage containers on this node',
    commands: {
      ...CONTAINERS,
      'ls list ps': () => import('./commands/container/list.ts'),
      inspect: () => import('./commands/container/inspect.ts'),
      prune: () => import('./commands/container/prune.ts'),
    },
  },
  ...CONTAINERS,
  top: () => import('./commands/system/top.ts'),
  dashboard: () => import('./commands/dashboard.ts'),
  'port-forward': () => import('./commands/port-forward.ts'),
  why: () => import('./commands/why.ts'),
  audit: () => import('./commands/system/audit.ts'),
  ps: () => import('./commands/container/list.ts'),
  image: {
    description: 'Manage images on this node',
    commands: {
      'pull push rm remove tag': () => import('./commands/image/image.ts'),
      'ls list': () => import('./commands/image/list.ts'),
      ...IMAGES,
      inspect: () => import('./commands/image/inspect.ts'),
      prune: () => import('./commands/image/prune.ts'),
    },
  },
  'pull push rmi tag': () => import('./commands/image/image.ts'),
  'login logout': () => import('./commands/image/login.ts'),
  images: () => import('./commands/image/list.ts'),
  ...IMAGES,
  volume: {
    description: 'Manage volumes',
    commands: {
      'create ls list inspect rm remove prune': () => import('./data/volume/volume.ts'),
      update: () => import('./data/volume/policies.ts'),
      kept: () => import('./data/volume/kept.ts'),
      adopt: () => import('./data/volume/adopt.ts'),
      release: () => import('./data/volume/release.ts'),
      'export import backup restore': () => import('./data/volume/archive.ts'),
      'move moves': () => import('./data/volume/move.ts'),
      promote: () => import('./data/volume/promote.ts'),
    },
  },
  backup: {
    description: 'Back up volumes and the cluster to S3, SFTP or a directory',
    commands: {
      target: () => import('./data/backup/target.ts'),
      'run verify': () => import('./data/backup/run.ts'),
      'ls list': () => import('./data/backup/list.ts'),
      restore: () => import('./data/backup/restore.ts'),
      'rm remove': () => import('./data/backup/remove.ts'),
      recover: () => import('./data/backup/recover.ts'),
      'runs wait cancel': () => import('./data/backup/runs.ts'),
    },
  },
  'secret config': () => import('./commands/secret.ts'),
  builder: {
    description: 'Manage the build cache of this node',
    commands: { prune: () => import('./commands/image/builder-prune.ts') },
  },
  system: {
    description: 'Inspect this node and its daemon, and free disk space',
    commands: {
      ...SYSTEM,
      df: () => import('./commands/system/disk-usage.ts'),
      prune: () => import('./commands/system/prune.ts'),
      'dial-stdio': () => import('./commands/system/dial-stdio.ts'),
    },
  },
  ...SYSTEM,
  options: () => import('./commands/system/options.ts'),
  version: () => import('./commands/system/version.ts'),
  inspect: () => import('./commands/system/inspect.ts'),
};

/**
 * Adds the command that `words` call, as in `service ls -q`, with its neighbours of the same module. When
 * they call none, all commands are added, for a help or a suggestion. Most of the time that a short
 * command takes is spent on loading code.
 */
export async function addCommands(
  program: Command,
  context: Context,
  words: readonly string[],
  table = PROGRAM,
): Promise<void> {
  const [name = '', ...rest] = words;
  const all = Object.entries(table);
  const called = all.filter(([names]) => names.split(' ').includes(name));
  const below = called.length > 0 ? rest : [];
  for (const [names, entry] of called.length > 0 ? called : all) {
    if (typeof entry === 'function') (await entry()).register(program, context);
    else {
      const group = program.command(names).description(entry.description);
      if (entry.writeHint && WRITE_VERBS.includes(below[0] ?? ''))
        group.on('command:*', () =>
          group.error(`error: unknown command '${below[0]}'\n(${entry.writeHint})`),
        );
      if (!HELP_FLAGS.includes(name)) await addCommands(group, context, below, entry.commands);
    }
  }
}
