import { isIP } from 'node:net';
import { type Kernel, LinuxKernel } from '../../../netdriver/index.ts';
import { REGISTRY } from '../../e2e/lab.ts';
import { ask, askUdp, lookUp } from '../../unit/netdriver/support/sockets.ts';

/** Who has no answer by then counts as not served; a lost SYN is sent again after a second. */
const PATIENCE_MS = 1_000;

/** A network namespace from which questions are asked, each over a new connection. */
export interface Place {
  readonly kernel: Kernel;
  readonly netns: string;
}

/** The machine outside of the swarm, on which the registry of the lab listens. */
export const outsideOf = (lab: string): Place => ({
  kernel: new LinuxKernel(),
  netns: `${lab}-lab-net`,
});

/** Which greeter (greeter.ts) answers; rejects when none does. */
export async function greetTcp(
  from: Place,
  address: string,
  port: number,
  patienceMs = PATIENCE_MS,
): Promise<string> {
  const name = await ask(from.kernel, from.netns, address, port, patienceMs);
  // A connection that was closed without a word reached no greeter.
  if (name === '') throw new Error(`${address}:${port} closed without an answer`);
  return name;
}

export async function greetUdp(
  { kernel, netns }: Place,
  address: string,
  port: number,
  patienceMs = PATIENCE_MS,
): Promise<string> {
  return String(await askUdp(kernel, netns, address, port, undefined, undefined, patienceMs));
}

/** What the registry on the machine outside says to a container; rejects when that is nothing. */
export async function wayOut({ kernel, netns }: Place, patienceMs: number): Promise<string> {
  const [address, port] = REGISTRY.split(':');
  const request = 'GET /v2/ HTTP/1.0\r\n\r\n';
  const answer = await ask(kernel, netns, address!, Number(port), patienceMs, request);
  if (answer === '') throw new Error(`${REGISTRY} closed without an answer`);
  return answer.split('\r\n')[0]!;
}

/** The addresses that a container is told for a name, in order; rejects when there are none. */
export async function addressesOf(
  { kernel, netns }: Place,
  name: string,
  patienceMs = PATIENCE_MS,
): Promise<string[]> {
  const { rcode, data } = await lookUp(kernel, netns, name, 'A', patienceMs);
  const addresses = data.map(String).filter((each) => isIP(each));
  if (addresses.length === 0) throw new Error(`${name}: ${rcode}, and no address`);
  return addresses.sort();
}
