// Which commands act on the whole cluster, and so may go to any manager.
import type { Command } from 'commander';
import { commandPath } from '../../base/command-path.ts';

export type Scope = 'cluster' | 'node';
type Rule = Scope | ((command: Command) => boolean);

const namesNoSelf = ({ args }: Command): boolean => !args.includes('self');
/** The cluster API finds the container on any node. */
const usesClusterApi = (command: Command): boolean => Boolean(command.optsWithGlobals()['cluster']);

/** By a command's words, or else those of its group. A function says whether the call is cluster-wide. */
const RULES: readonly (readonly [Rule, string])[] = [
  ['cluster', 'cluster, service, stack, route, cert, user, owner, job, alert, webhook, secret'],
  ['cluster', 'config, backup, whoami, dashboard, port-forward, why, audit, login'],
  ['cluster', 'join-token, ca, swarm join-token, swarm ca, swarm update, swarm unlock-key'],
  ['cluster', 'network doctor, network trace, network enlarge'],
  ['cluster', 'volume update, volume adopt, volume release, volume export, volume import'],
  ['cluster', 'volume kept'],
  ['cluster', 'volume backup, volume restore, volume move, volume moves, volume promote'],
  [namesNoSelf, 'node'],
  [(command) => command.args.length > 0 && namesNoSelf(command), 'node ps'],
  [(command) => command.args.length === 0 || usesClusterApi(command), 'top'],
  [(command) => !command.getOptionValue('local'), 'swarm backup'],
  [(command) => command.getOptionValue('driver') === 'overlay', 'network create'],
  [usesClusterApi, 'ps, logs, exec, port, stats, cp, images, image ls, volume ls, volume inspect'],
  [usesClusterApi, 'container ls, container logs, container exec, container port, container top'],
  [usesClusterApi, 'container stats, container cp, container inspect'],
  [
    (command) => usesClusterApi(command) || Boolean(command.getOptionValue('node')?.length),
    'system df, system prune',
  ],
  ['node', 'init, join, leave, swarm init, swarm join, swarm leave, swarm unlock, swarm recover'],
  ['node', 'cluster migrate'],
  ['node', 'backup recover, container, image, builder, system, context, info, events, version'],
  ['node', 'run, create, attach, start, stop, restart, kill, pause, unpause, rm, rename, wait'],
  ['node', 'commit, diff, export, update, inspect, pull, push, rmi, tag, logout, build, history'],
  ['node', 'options, load, save, import, volume create, volume rm, volume prune, network ls'],
  ['node', 'network inspect, network rm, network prune, network connect, network disconnect'],
];

/** Undefined for a command that no rule covers, which must not fail over. */
export function scopeOf(command: Command): Scope | undefined {
  for (let at = command; at.parent; at = at.parent) {
    const path = commandPath(at);
    const [rule] = RULES.find(([, paths]) => paths.split(', ').includes(path)) ?? [];
    if (typeof rule === 'function') return rule(command) ? 'cluster' : 'node';
    if (rule) return rule;
  }
  return undefined;
}
