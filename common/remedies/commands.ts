// The commands that advice names, what each costs, and which wait until a node counts as lost.

import type { RemedyCost } from '../api/health/remedies.ts';
import type { CommandAction, CommandRemedy, Rendered } from './remedy.ts';

interface CommandRow {
  readonly command: string;
  /** The words before the command; `run` by default. */
  readonly lead?: string;
  readonly cost?: RemedyCost;
  /** It is not offered while the node that it gives up may only be rebooting. */
  readonly isDelayed?: true;
}

export const COMMANDS: Readonly<Record<CommandAction, CommandRow>> = {
  'run-job': { command: 'job run' },
  'resume-job': { command: 'job resume' },
  'reset-schedule': { command: 'service update --force' },
  'undo-rollback': { command: 'service rollback', lead: 'undo the rollback with' },
  'promote-canary': { command: 'service promote' },
  'renew-certificate': { command: 'cert renew' },
  'activate-node': { command: 'node update --availability active' },
  'move-volume': { command: 'volume move' },
  'adopt-copy': { command: 'volume adopt' },
  'cancel-promotion': { command: 'volume promote --cancel' },
  // A standby copy exists for a quick failover, and a home that returns keeps its later writes.
  'promote-standby': {
    command: 'volume promote',
    lead: 'use its standby copy with',
    cost: 'loses-writes',
  },
  'discard-standby': { command: 'volume update --no-standby', cost: 'loses-data' },
  'restore-backup': {
    command: 'backup restore',
    lead: 'restore it with',
    cost: 'loses-writes',
    isDelayed: true,
  },
  'adopt-older-copy': {
    command: 'volume adopt',
    lead: 'go back to an earlier copy with',
    cost: 'loses-writes',
    isDelayed: true,
  },
  'release-volume': {
    command: 'volume release',
    lead: 'give up the data with',
    cost: 'loses-data',
    isDelayed: true,
  },
  'create-empty-volume': {
    command: 'volume create',
    lead: 'start empty with',
    cost: 'loses-data',
    isDelayed: true,
  },
  'remove-node': { command: 'node rm', cost: 'loses-node', isDelayed: true },
};

export function command(action: CommandAction, ...args: readonly string[]): CommandRemedy {
  return { action, args };
}

export function renderCommand({ action, args }: CommandRemedy): Rendered {
  const { command, lead = 'run', cost } = COMMANDS[action];
  return {
    text: lead,
    command: ['swarmctl', ...command.split(' '), ...args],
    ...(cost && { cost }),
    ...(args.some((arg) => /^NODE($|\/)/.test(arg)) && { placeholder: 'NODE' }),
  };
}
