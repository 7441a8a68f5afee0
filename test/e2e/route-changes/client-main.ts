// Sends requests through entry nodes without pause, and verifies certificates. Its arguments are a file
// of CA certificates and the nodes' addresses. Each line of input is the `Probe[]` to send from then
// on. It is answered with the `Report` of the requests that started since the previous line.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';

export interface Probe {
  readonly name: string;
  readonly url: string;
  readonly connection: 'new' | 'kept' | 'h2';
  readonly pauseMs: number;
  readonly localAddress?: string;
  /** `USER:PASSWORD` */
  readonly auth?: string | undefined;
}

export interface Outcome {
  readonly probe: string;
  /** `ok VERSION ISSUER`, `status CODE` or `error MESSAGE` */
  readonly result: string;
  readonly firstAt: string;
  count: number;
}

export type Report = readonly Outcome[];

interface Response {
  readonly status: number;
  readonly location: string | undefined;
  readonly body: string;
  readonly issuer: string;
}

const TIMEOUT_MS = 20_000;
const [caFile = '', ...addresses] = process.argv.slice(2);
const secureContext = tls.createSecureContext({ ca: readFileSync(caFile) });
const agents = new Map<string, http.Agent>();
const sessions = new Map<string, http2.ClientHttp2Session>();
let probes = new Map<string, Probe>();
let window = { outcomes: new Map<string, Outcome>(), requests: [] as Promise<void>[] };

const issuerOf = (socket: unknown): string =>
  socket instanceof tls.TLSSocket ? `${socket.getPeerCertificate().issuer?.CN}` : 'none';

async function overHttp1(probe: Probe, url: URL, host: string, body: string): Promise<Response> {
  const module = url.protocol === 'https:' ? https : http;
  const key = `${probe.name} ${url.protocol}`;
  const keepAlive = probe.connection === 'kept';
  const agent =
    agents.get(key) ?? new module.Agent({ keepAlive, secureContext, maxCachedSessions: 0 });
  agents.set(key, agent);
  const { auth, localAddress } = probe;
  const request = module.request({
    ...{ agent, auth, host, localAddress, port: url.port, path: url.pathname },
    method: body ? 'POST' : 'GET',
    headers: { host: url.host },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  // A refusal may close the connection while the body is being sent.
  request.on('error', () => {}).end(body);
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  const { statusCode = 0, headers, socket } = response;
  const issuer = issuerOf(socket);
  return { status: statusCode, location: headers.location, issuer, body: await text(response) };
}

function sessionFor({ name, localAddress }: Probe, url: URL, host: string) {
  const key = `${name} ${host}`;
  const kept = sessions.get(key);
  if (kept && !kept.closed && !kept.destroyed) return kept;
  const target = { host, port: Number(url.port || 443), localAddress, servername: url.hostname };
  const createConnection = () => tls.connect({ ...target, secureContext, ALPNProtocols: ['h2'] });
  const session = http2.connect(url, { createConnection }).on('error', () => {});
  sessions.set(key, session);
  return session;
}

async function overHttp2(probe: Probe, url: URL, host: string, body: string): Promise<Response> {
  const login = probe.auth && { authorization: `Basic ${btoa(probe.auth)}` };
  const stream = sessionFor(probe, url, host).request(
    { ':method': body ? 'POST' : 'GET', ':path': url.pathname, ...login },
    { signal: AbortSignal.timeout(TIMEOUT_MS), endStream: false },
  );
  stream.on('error', () => {}).end(body);
  const closed = once(stream, 'close').then(() => Promise.reject(new Error('no response')));
  try {
    const [headers] = await Promise.race([once(stream, 'response'), closed]);
    return { status: headers[':status'], location: '', issuer: 'h2', body: await text(stream) };
  } catch (error) {
    // RFC 9113, 8.7: a stream that crosses a GOAWAY was not processed, and every client repeats it.
    if (stream.rstCode !== http2.constants.NGHTTP2_REFUSED_STREAM) throw error;
    return overHttp2(probe, url, host, body);
  }
}

async function resultOf(probe: Probe, host: string, body: string): Promise<string> {
  const send = (url: string) =>
    (probe.connection === 'h2' ? overHttp2 : overHttp1)(probe, new URL(url), host, body);
  const describe = (response: Response) => {
    const [version, length] = response.body.split(' ');
    const isOk = response.status === 200 && length === `${body.length}`;
    return isOk ? `ok ${version} ${response.issuer}` : `status ${response.status}`;
  };
  const failed = (error: Error) => `error ${error.message}`;
  try {
    const first = await send(probe.url);
    if (!first.location) return describe(first);
    const result = await send(first.location).then(describe, failed);
    if (result.startsWith('ok')) return result;
    // If `tls=off` arrived between the two requests, the second was one that the new rules do not admit.
    const again = await send(probe.url);
    return again.location ? `${result}, after a redirect` : describe(again);
  } catch (error) {
    return failed(error as Error);
  }
}

function record(probe: Probe, host: string, body: string, into = window): Promise<void> {
  const firstAt = `${new Date().toISOString()} via ${host}`;
  const request = resultOf(probe, host, body).then((result) => {
    const key = `${probe.name} ${result}`;
    const outcome = into.outcomes.get(key) ?? { probe: probe.name, result, firstAt, count: 0 };
    outcome.count++;
    into.outcomes.set(key, outcome);
  });
  into.requests.push(request);
  return request;
}

async function keepSending(name: string): Promise<void> {
  for (let turn = 0, probe = probes.get(name); probe; turn++, probe = probes.get(name)) {
    const body = Math.floor(turn / addresses.length) % 2 ? 'x'.repeat(2000) : '';
    const host = addresses[turn % addresses.length] as string;
    await Promise.all([record(probe, host, body), sleep(probe.pauseMs)]);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [closing, known] = [window, probes];
  window = { outcomes: new Map(), requests: [] };
  // However short a window is, each probe tries each node in it.
  for (const probe of known.values())
    for (const host of addresses) void record(probe, host, '', closing);
  probes = new Map((JSON.parse(line) as Probe[]).map((probe) => [probe.name, probe]));
  for (const name of probes.keys()) if (!known.has(name)) void keepSending(name);
  await Promise.all(closing.requests);
  console.log(JSON.stringify([...closing.outcomes.values()] satisfies Report));
}
process.exit();
