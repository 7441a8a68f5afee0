import { type BackoffPolicy, backoffMs } from '../../../../common/async/backoff.ts';
import { sleep } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { shuffled } from '../../../../common/base/random.ts';
import { ACME_CHALLENGE_PATH } from '../../../../common/edge/routes/route.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { entryListenersOf, entryNodes } from '../../../model/routes/config.ts';
import type { AcmeComponents } from '../ports.ts';
import { AcmeError, textOf } from './problem.ts';

const WAIT_MS = 20_000;
const PROBE_TIMEOUT_MS = 2_000;
/** Every order in progress probes the silent nodes. */
const RETRY: BackoffPolicy = { initialMs: 500, maxMs: 4_000 };
/** All entry nodes are assigned a host at the same time, so a sample stands for a large cluster. */
const SAMPLE_SIZE = 32;

interface Challenge {
  readonly host: string;
  readonly token: string;
  readonly keyAuthorization: string;
}

/**
 * Waits until the entry nodes answer the challenge, and returns the names of those that did not in
 * time: the CA may reach a node that the leader cannot. Throws AcmeError if validation must fail.
 */
export async function awaitEntryNodes(
  components: AcmeComponents,
  challenge: Challenge,
  signal: AbortSignal,
): Promise<string[]> {
  const { store, clock, random } = components;
  const end = clock.monotonic() + WAIT_MS;
  const candidates = shuffled(random, store.view(entryNodes).filter(mayServe));
  const sample = candidates.slice(0, SAMPLE_SIZE);
  if (sample.length === 0)
    throw new AcmeError(
      'no entry node is ready to answer the challenge; check the constraints in `swarmctl route config`',
    );
  let silent = sample;
  for (let round = 1; ; round++) {
    const answers = await Promise.all(
      silent.map((node) => answersChallenge(components, node, challenge, signal)),
    );
    silent = silent
      .flatMap(({ id }, index) =>
        answers[index] ? [] : (store.view((tx) => tx.get('node', id)) ?? []),
      )
      .filter(mayServe);
    if (silent.length === 0 || clock.monotonic() >= end) break;
    await sleep(clock, backoffMs(RETRY, round), signal);
  }
  const names = store.view((tx) => silent.map(({ id }) => nodeName(tx, id)));
  if (silent.filter(({ proxyError }) => proxyError).length === sample.length)
    throw new AcmeError(
      `no entry node answers the challenge; ${names[0]}: ${textOf(silent[0]?.proxyError)}`,
    );
  return names.sort();
}

/** After a failover, nodes are UNKNOWN until they reconnect. */
function mayServe({ status }: Node): boolean {
  return status?.state === NodeState.READY || status?.state === NodeState.UNKNOWN;
}

async function answersChallenge(
  { store, clock, acmeNetwork }: AcmeComponents,
  { status }: Node,
  { host, token, keyAuthorization }: Challenge,
  signal: AbortSignal,
): Promise<boolean> {
  if (!status?.addr) return false;
  const { httpPort: port, proxyProtocol } = store.view(entryListenersOf);
  const target = { address: status.addr, port, host, path: ACME_CHALLENGE_PATH + token };
  const limit = { ms: PROBE_TIMEOUT_MS, signal, late: () => new Error('the probe timed out') };
  // The leader's address may be in the range of the trusted proxies.
  for (const sendsProxyHeader of proxyProtocol ? [false, true] : [false]) {
    const body = await within(clock, limit, (abort) =>
      acmeNetwork.probe({ ...target, sendsProxyHeader }, abort),
    ).catch(() => '');
    if (body.trim() === keyAuthorization) return true;
  }
  return false;
}
