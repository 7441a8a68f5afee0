/**
 * An open-loop HTTP load generator for the entry nodes in its arguments. Each line of input is a
 * `Command`, and is answered with a `Tally`.
 */
import { Agent, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export type Command = { readonly host: string } & (
  | { readonly rps: number }
  | { readonly burst: number; readonly headers: Record<string, string> }
);

export interface Tally {
  /** Successful requests by the version that answered. */
  readonly versions: Record<string, number>;
  readonly failures: string[];
  requests: number;
}

const BODY = 'x'.repeat(40_000);
const addresses = process.argv.slice(2);
const agent = new Agent({ keepAlive: true, timeout: 2000 });
const newTally = (): Tally => ({ versions: {}, failures: [], requests: 0 });
let sent = 0;
let timer: NodeJS.Timeout | undefined;
let current = { tally: newTally(), pending: [] as Promise<void>[] };

/** Every fourth request is a POST. */
async function send(tally: Tally, headers: Record<string, string>): Promise<void> {
  const body = ++sent % 4 === 0 ? BODY : '';
  const host = addresses[sent % addresses.length];
  const answer = await new Promise<string>((resolve, reject) => {
    request({ host, agent, headers, method: body ? 'POST' : 'GET' }, (response) =>
      text(response).then((page) => resolve(`${response.statusCode} ${page}`), reject),
    )
      .on('error', reject)
      .end(body);
  }).catch(String);
  const [status, version = '', length] = answer.split(' ');
  tally.requests++;
  if (status === '200' && Number(length) === body.length)
    tally.versions[version] = (tally.versions[version] ?? 0) + 1;
  else tally.failures.push(`${new Date().toISOString()} ${host}: ${answer}`);
}

/** Poisson arrivals. Resolves with the tally since the previous call. */
async function setRate(host: string, rps: number): Promise<Tally> {
  const previous = current;
  current = { tally: newTally(), pending: [] };
  clearInterval(timer);
  const gapMs = () => (-Math.log(Math.random()) * 1000) / rps;
  let due = performance.now() + gapMs();
  timer = setInterval(() => {
    for (; due <= performance.now(); due += gapMs())
      current.pending.push(send(current.tally, { host }));
  }, 10);
  await Promise.all(previous.pending);
  return previous.tally;
}

async function burst(length: number, headers: Record<string, string>): Promise<Tally> {
  const tally = newTally();
  await Promise.all(Array.from({ length }, () => send(tally, headers)));
  return tally;
}

for await (const line of createInterface(process.stdin)) {
  const command: Command = JSON.parse(line);
  const tally = await ('rps' in command
    ? setRate(command.host, command.rps)
    : burst(command.burst, { ...command.headers, host: command.host }));
  console.log(JSON.stringify(tally));
}
process.exit();
