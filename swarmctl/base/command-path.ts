import type { Command } from 'commander';

/** Its words after `swarmctl`, as in `volume ls`. */
export function commandPath(command: Command): string {
  return command.parent ? `${commandPath(command.parent)} ${command.name()}`.trim() : '';
}
