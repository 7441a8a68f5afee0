import type { Command } from 'commander';

/** By verb, so that a new `rm` or `prune` needs no entry. */
const VERBS =
  /^(rm|rmi|down|prune|kill|stop|leave|demote|drain|revoke|restore|recover|release|adopt|rollback|disconnect|cancel|unshare)$/;
/** These name their cluster themselves, or act on none, but also remove or interrupt something. */
const OTHER_VERBS = /^(remove|destroy|reboot|restart|pause|suspend|rotate|import|migrate)$/;
const LOCAL_HOST = /^(unix:|\w+:\/\/(localhost|127\.[\d.]+|\[::1\])(:\d+)?\/?$)/i;

export function isDestructive(command: Command): boolean {
  const [group, verb] = [command.parent?.name(), command.name()];
  if (group === 'context') return false;
  if (group === 'cluster') return verb === 'remove' || verb === 'reboot';
  // A deploy removes the services that left the file; a promotion discards recent writes.
  return VERBS.test(verb) || verb === 'deploy' || (group === 'volume' && verb === 'promote');
}

/** A suggestion gets pasted without a thought. Mistyping `deploy` is too common to go without one. */
export function isUnsafeGuess(command: Command): boolean {
  const verb = command.name();
  return (
    VERBS.test(verb) || OTHER_VERBS.test(verb) || (isDestructive(command) && verb !== 'deploy')
  );
}

/** Undefined for this machine's own daemon, whose output stays the same as Docker's. */
export function clusterName({
  context,
  host,
}: {
  readonly context?: string | undefined;
  readonly host: string;
}): string | undefined {
  if (context) return `${context} (${host})`;
  return LOCAL_HOST.test(host) && !host.startsWith('ssh:') ? undefined : host;
}
