import type { SwarmNodeState } from '../api/node-api.ts';

const PHASES: Readonly<Record<SwarmNodeState['localNodeState'], string>> = {
  inactive: 'Not in a swarm',
  pending: 'Joining or starting',
  active: 'Swarm worker',
  locked: 'Locked: run "swarmctl swarm unlock"',
  error: 'Swarm component failed to start',
};

/** How a node stands to swarms, in one sentence. */
export function statusLine({ localNodeState, role, error }: SwarmNodeState): string {
  const isManager = localNodeState === 'active' && role === 'manager';
  const phase = isManager ? 'Swarm manager' : PHASES[localNodeState];
  return error ? `${phase}: ${error}` : phase;
}
