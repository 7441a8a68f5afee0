import { randomUUID } from 'node:crypto';
import { splitOnce } from '../../../../common/base/text.ts';
import { type Endpoint, PROBE_PROCESS, type Probe, type ProbeResult } from '../facts/probes.ts';
import type { Machine } from '../remote/machine.ts';
import { COLLECT, LISTEN, SEND, WITH_SESSION_PID } from './scripts.ts';

/** Listens on every machine, sends the probes, and stops listening. */
export async function runProbes(
  machineOf: (name: string) => Machine,
  endpoints: readonly Endpoint[],
  probes: readonly Probe[],
): Promise<ProbeResult[]> {
  if (probes.length === 0) return [];
  const onEach = async <T>(action: (machine: Machine, endpoint: Endpoint) => Promise<T>) => {
    const reachable = endpoints.filter(({ hasSsh }) => hasSsh);
    return Promise.all(reachable.map((endpoint) => action(machineOf(endpoint.name), endpoint)));
  };
  const listeners = new Map(await onEach(listen));
  const lineOf = ({ to, protocol, source = '-', ip, port, size }: Probe, id: number) => {
    const listener = listeners.get(to);
    const isOurs = listener && (protocol === 'udp' || listener.ports.includes(`${port}`));
    return `${[id, protocol, source, ip, port, size, isOurs ? listener.token : '-'].join(' ')}\n`;
  };
  const sent = await onEach((machine, { name }) => {
    const lines = probes.map((probe, id) => (probe.from === name ? lineOf(probe, id) : ''));
    return machine.perl(SEND, { input: lines.join('') });
  });
  const failures = new Map(sent.flatMap(linesOf).map((line) => splitOnce(line, ' ')));
  const received = new Set((await onEach((machine) => machine.perl(COLLECT))).flatMap(linesOf));
  return probes.map((probe, id) => {
    const lost = probe.protocol === 'udp' && !received.has(`${id}`) ? 'no packet arrived' : '';
    return { ...probe, failure: failures.get(`${id}`)?.toLowerCase() ?? lost };
  });
}

/** The token proves that an address leads to this machine, and not to one in another private network. */
async function listen(machine: Machine, { name, isMember, tcpPorts }: Endpoint) {
  // An interrupted run may have left a listener.
  await machine.perl(COLLECT);
  const token = randomUUID();
  const args = [LISTEN, PROBE_PROCESS, token, ...(isMember ? [] : tcpPorts.map(String))];
  return [name, { token, ports: linesOf(await machine.run(WITH_SESSION_PID, { args })) }] as const;
}

function linesOf(output: string): string[] {
  return output.split('\n');
}
