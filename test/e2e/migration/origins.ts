// Where the project `shop` runs before its migration, and the guide's commands for each place.

import assert from 'node:assert/strict';
import { DOCKER_SWARM, type DockerHost } from '../docker-source.ts';
import { commandsOf } from '../manual-commands.ts';

const GUIDE = 'docs/guides/migrating.md';

export interface Origin {
  readonly title: string;
  readonly isSwarm: boolean;
  readonly hosts: readonly DockerHost[];
  /** The host with the containers and their data. */
  readonly server: DockerHost;
  /** The commands before the cutover. */
  readonly rehearsal: readonly string[];
  readonly cutover: string;
  readonly back: string;
}

function commands(anchor: string, adapt = (command: string) => command) {
  const block = (flag: string) =>
    commandsOf(`${GUIDE}#${anchor}`, flag).map((command) => `${adapt(command)} --yes`);
  const rehearsal = block('--stop-source');
  const cutover = rehearsal.pop();
  const [back, ...more] = block('--back');
  assert.ok(cutover && back && more.length === 0, `${GUIDE}#${anchor} has other commands now`);
  return { rehearsal, cutover, back };
}

export const SWARM: Origin = {
  title: 'Docker Swarm',
  isSwarm: true,
  hosts: DOCKER_SWARM,
  server: 'old-worker',
  ...commands('move-from-docker-swarm'),
};

export const COMPOSE: Origin = {
  title: 'Compose',
  isSwarm: false,
  hosts: ['old-server'],
  server: 'old-server',
  ...commands('move-from-docker-compose'),
};

export const SAME_MACHINE: Origin = {
  title: 'Compose on the same machine',
  isSwarm: false,
  hosts: ['manager'],
  server: 'manager',
  ...commands('move-from-docker-compose', (command) =>
    command.replace('ssh://old-server', 'unix:///var/run/docker.sock'),
  ),
};
