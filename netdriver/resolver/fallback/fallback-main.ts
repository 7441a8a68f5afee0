// Usage: fallback-main DIRECTORY. Answers on the sockets of the holder that exec'd it, while no daemon does.
import { readFileSync, writeFileSync, writeSync } from 'node:fs';
import { systemClock as clock } from '../../../common/async/clock.ts';
import { systemRandom as random } from '../../../common/base/random.ts';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { createLogger } from '../../../common/log/logger.ts';
import { raisePriority } from '../../../common/system/process/priority.ts';
import { eachOf, paced } from '../../base/steps.ts';
import { Namespaces } from '../../kernel/namespaces.ts';
import { parseListeners } from '../../kernel/sockets/listeners.ts';
import { openSocket } from '../../kernel/sockets/sockets.ts';
import type { Kernel } from '../../kernel/types.ts';
import { Forwarder } from '../forwarder.ts';
import { HostResolvConf } from '../host-resolv-conf.ts';
import { networkTable } from '../network-names.ts';
import { RESOLVER_ADDRESS } from '../resolv-conf.ts';
import { Resolver } from '../resolver.ts';
import { viewOf } from '../view.ts';
import { FallbackFiles, type HeldResolver, type Manifest } from './files.ts';
import { readQueryJournal } from './query-journal.ts';

const SWEEP_MS = 2_000;

const logger = createLogger('warn');
const files = new FallbackFiles({ logger }, process.argv[2] ?? '');
const namespaces = new Namespaces();
const servers = new Map<HeldResolver, Resolver>();

async function serve({ dns, resolvers }: Manifest): Promise<void> {
  const kernel: Pick<Kernel, 'openSocket'> = {
    openSocket: (netns, init) => namespaces.inside(netns, () => openSocket(init)),
  };
  const base = { clock, kernel, logger, random };
  const components = { ...base, forwarder: new Forwarder(base) };
  const host = new HostResolvConf(base, { overrides: dns });
  const tables = new Map(files.readNames().map((network) => [network.id, networkTable(network)]));
  const tableOf = (networkId: string) => tables.get(networkId);
  const pending = readQueryJournal(files.directory);
  for (const held of resolvers) {
    const { asker, containerId, sockets } = held;
    const view = viewOf(() => asker, tableOf, host);
    const server = new Resolver(components, { containerId, netns: asker.netns, view });
    servers.set(held, server);
    await server.start(sockets);
    for (const query of pending) if (query.containerId === containerId) server.replay(query);
  }
}

/** Its namespace was removed, or a daemon that cannot inherit sockets, such as 0.2.0, has opened its own. */
function isObsolete({ asker: { netns }, sockets }: HeldResolver): boolean {
  try {
    const table = namespaces.inside(netns, () => readFileSync('/proc/thread-self/net/udp', 'utf8'));
    return parseListeners(table, 'udp').some(
      ({ address, port }) => address === RESOLVER_ADDRESS && port !== sockets.udp.port,
    );
  } catch {
    return !namespaces.exists(netns);
  }
}

async function sweep(): Promise<void> {
  await paced(
    eachOf(servers, ([held, server]) => {
      if (!isObsolete(held)) return;
      server.stop();
      servers.delete(held);
    }),
  );
  if (servers.size === 0 || files.readManifest()?.pid !== process.pid) await exit();
}

async function exit(): Promise<void> {
  await Promise.all([...servers.values()].map((server) => server.drain()));
  process.exit(0);
}

const manifest = files.readManifest();
if (manifest?.pid === process.pid) {
  writeFileSync('/proc/self/comm', 'swarm-dns');
  process.chdir('/');
  raisePriority();
  process.on('SIGTERM', exit);
  setInterval(sweep, SWEEP_MS);
  await serve(manifest);
  // Tells a stopping or frozen daemon that this process answers.
  ignoringErrors(['EPIPE', 'ECONNRESET'], () => writeSync(0, '\n'));
}
