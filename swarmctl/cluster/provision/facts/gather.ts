import type { Info } from '../../../../common/api/docker/objects.ts';
import type { Machine } from '../remote/machine.ts';
import { type Facts, parseFacts } from './facts.ts';
import { gatherPrograms } from './programs.ts';
import { IN_NEW_NAMESPACE, KERNEL, NETWORK, SYSTEM } from './scripts.ts';

/** Writes nothing on the machine, and starts no socket-activated daemon. Throws RemoteError. */
export async function gatherFacts(machine: Machine): Promise<Facts> {
  const { user, address, port } = await machine.login();
  let output = await machine.run(SYSTEM, { args: [user] });
  const { has } = parseFacts(output);
  if (has.has('apt-get') && has.has('perl')) {
    output += await machine.perl(NETWORK);
    output += await machine.run(IN_NEW_NAMESPACE, { args: [KERNEL] });
  }
  const infoAt = (options = {}) =>
    machine.api<Info>('GET', '/info', options).catch(() => undefined);
  const docker = has.has('dockerd') ? await infoAt({ socket: '/run/docker.sock' }) : undefined;
  return {
    ...parseFacts(output),
    name: machine.name,
    user,
    sshAddress: address,
    programs: has.has('apt-get') ? await gatherPrograms(machine) : undefined,
    sshPort: port,
    clock: await readClock(machine),
    info: has.has('daemon') ? await infoAt() : undefined,
    isInDockerSwarm: (docker?.Swarm?.LocalNodeState || 'inactive') !== 'inactive',
  };
}

async function readClock(machine: Machine): Promise<Facts['clock']> {
  const before = Date.now();
  const remote = Number(await machine.run('date +%s')) * 1000 + 500;
  const latency = (Date.now() - before) / 2;
  return { offsetMs: remote - before - latency, errorMs: latency + 500 };
}
