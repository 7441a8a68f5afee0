import { connect } from 'node:tls';
import { Client, credentials as grpcCredentials } from '@grpc/grpc-js';
import { onAbort } from '../../../../common/async/abort.ts';
import { type Clock, sleep, type Timer } from '../../../../common/async/clock.ts';
import { errorMessage, invalid, SwarmError } from '../../../../common/base/errors.ts';
import { shuffled } from '../../../../common/base/random.ts';
import { splitPemBundle } from '../../../../common/formats/pem.ts';
import { withoutBrackets } from '../../../../common/net/ip-port.ts';
import { neverConnected } from '../../../../common/system/grpc/errors.ts';
import { GRPC_OPTIONS } from '../../../../common/system/grpc/options.ts';
import { CAService, type GetRootCACertificateResponse } from '../../../../proto/gen/swarm/ca.ts';
import type { NodeSpec_Availability } from '../../../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { withServerName } from '../../../rpc/grpc-internals.ts';
import { callAndClose } from '../../../rpc/unary.ts';
import { retryAfterOf } from '../guard/retry-later.ts';
import { type Clocks, requireValid, skewWarning, validityOf } from '../pki/clock-skew.ts';
import { roleToOu } from '../pki/identity.ts';
import { type JoinToken, parseJoinToken } from '../pki/join-token.ts';
import { BACKDATE_MS, certificateDigest } from '../pki/root-ca.ts';
import type { NodeFiles } from '../pki/state-files.ts';
import { anchorValidity } from '../pki/trust-anchors.ts';
import { type CertificateRequest, createCertificateRequest } from '../pki/x509.ts';
import { anonymousCredentials } from './credentials.ts';
import { obtainCertificate } from './obtain-certificate.ts';
import { isUnreachable, tryEach } from './try-each.ts';
import { type JoinComponents, withdraw } from './withdrawal.ts';

const HANDSHAKE_TIMEOUT_MS = 5_000;
const RPC_TIMEOUT_MS = 5_000;
const ROUNDS = 5;
const ROUND_PAUSE_MS = 2_000;
/** How long to keep retrying while managers answer "retry later". */
const QUEUEING_MS = 120_000;
/** Grace period after an abort; the response usually arrives within it. */
const FINISH_MS = 1_000;
/** OpenSSL's errors for a certificate that is expired or not yet valid by the local clock. */
const TIME_ERRORS = /certificate (is not yet valid|has expired)/;

export interface EnrollmentRequest {
  /** Managers to ask, `host:port`; they are tried in random order. */
  readonly remotes: readonly string[];
  readonly token: string;
  readonly availability: NodeSpec_Availability;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Enrolls this machine: fetches the root certificate from a manager, trusts it only if its digest
 * matches the token, and requests a certificate over TLS verified by that root. If the certificate
 * turns out to be unusable, its node is withdrawn. Throws SWM_INVALID_ARGUMENT for a bad token or a
 * mismatching root, SWM_UNAVAILABLE when no manager answers, and SWM_FAILED_PRECONDITION when clock
 * skew makes certificates invalid or the releases are incompatible.
 */
export async function enroll(
  components: JoinComponents,
  request: EnrollmentRequest,
): Promise<NodeFiles> {
  const token = parseJoinToken(request.token);
  // One key for all attempts, so that a lost response does not admit this machine twice.
  const key = await createCertificateRequest();
  const { clock, random } = components;
  const deadline = clock.monotonic() + QUEUEING_MS;
  for (let round = 1; ; ) {
    try {
      return await tryEach(shuffled(components.random, request.remotes), (remote) =>
        enrollAt(components, remote, { ...request, key }, token),
      );
    } catch (error) {
      const later = retryAfterOf(error);
      const isQueueing = later !== undefined && clock.monotonic() < deadline;
      if (!isQueueing && (round++ === ROUNDS || !isUnreachable(error))) throw withAdvice(error);
      components.logger.debug(
        { err: errorMessage(error) },
        'failed to join through any manager, retrying',
      );
      // Jitter keeps clients that were refused together from retrying together.
      const pause = isQueueing ? later * (1 + random.float()) : ROUND_PAUSE_MS;
      await sleep(clock, pause, request.signal);
    }
  }
}

function withAdvice(error: unknown): unknown {
  if (!neverConnected(error)) return error;
  const hint =
    'Check that this is the address of a manager, that swarmd is running on it, and that its port (2377/tcp) is reachable from here.';
  return new SwarmError('SWM_UNAVAILABLE', errorMessage(error), { hint, cause: error });
}

async function enrollAt(
  components: JoinComponents,
  remote: string,
  request: EnrollmentRequest & { readonly key: CertificateRequest },
  token: JoinToken,
): Promise<NodeFiles> {
  const { clock } = components;
  const answer = await fetchRootCa(clock, remote, request.signal);
  const rootCaPem = namedRoot(answer, token, remote);
  const clocks = { ours: clock.now(), theirs: answer.unixTimeMs, remote };
  await checkClocks(components, rootCaPem, clocks);
  const client = new Client(remote, anonymousCredentials(rootCaPem), GRPC_OPTIONS);
  try {
    const { key, availability, signal } = request;
    const undo = (files: NodeFiles) => withdraw(components, { files, remotes: [remote] });
    const options = { clock, token: request.token, request: key, availability, withdraw: undo };
    const files = await finishing(clock, signal, (late) =>
      obtainCertificate(client, rootCaPem, { ...options, signal: late }),
    );
    await usable(components, files, clocks, signal);
    return files;
  } catch (error) {
    if (!TIME_ERRORS.test(errorMessage(error))) throw error;
    // `checkClocks` passed, so the manager's clock was corrected and it is about to renew.
    const message = `the certificate or root CA of the manager at ${remote} is not valid at ${new Date(clock.now()).toISOString()}`;
    const hint = 'Check the clocks, and "swarmctl info" on that manager. Then join again.';
    throw new SwarmError('SWM_UNAVAILABLE', message, { hint });
  } finally {
    client.close();
  }
}

/** The root that matches the token; other certificates in the bundle are not authenticated yet. */
function namedRoot(
  { certificate }: GetRootCACertificateResponse,
  token: JoinToken,
  remote: string,
): string {
  const [rootCaPem = ''] = splitPemBundle(certificate.toString());
  if (rootCaPem === '') throw notAManager(remote);
  if (certificateDigest(rootCaPem).equals(token.rootDigest)) return rootCaPem;
  const expected = token.rootDigest.toString('hex');
  throw invalid(
    `remote CA does not match fingerprint. Expected: ${expected}`,
    `The join token is for a different cluster than the manager at ${remote}, or predates a rotation of its root CA.`,
  );
}

/** Lets `exchange` run briefly after `signal` aborts: withdrawing needs the certificate. */
async function finishing<T>(
  clock: Clock,
  signal: AbortSignal | undefined,
  exchange: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const end = new AbortController();
  let timer: Timer | undefined;
  const forget =
    signal &&
    onAbort(signal, () => {
      timer = clock.setTimer(FINISH_MS, () => end.abort(signal.reason));
    });
  try {
    return await exchange(end.signal);
  } finally {
    forget?.();
    timer?.cancel();
  }
}

/** Withdraws the node and throws if this machine cannot be a member with `files`. */
async function usable(
  components: JoinComponents,
  files: NodeFiles,
  clocks: Clocks,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    requireValid(
      'the certificate issued to this machine',
      validityOf(files.certificatePem),
      clocks,
    );
    signal?.throwIfAborted();
  } catch (error) {
    await withdraw(components, { files, remotes: [clocks.remote] });
    throw error;
  }
}

/** Reports large clock skew before the token is used, rather than as a TLS error afterwards. */
async function checkClocks(
  { clock, logger }: JoinComponents,
  rootCaPem: string,
  clocks: Clocks,
): Promise<void> {
  const warning = skewWarning(clocks);
  if (warning === undefined) return;
  await checkValidities(clock, rootCaPem, clocks);
  const begin = { notBefore: clocks.theirs - BACKDATE_MS, notAfter: Number.POSITIVE_INFINITY };
  requireValid('a certificate issued to this machine now', begin, clocks);
  logger.warn({ remote: clocks.remote, skewMs: clocks.ours - clocks.theirs }, warning);
}

/** Throws SWM_FAILED_PRECONDITION unless the manager's certificate and root are valid here. */
async function checkValidities(clock: Clock, rootCaPem: string, clocks: Clocks): Promise<void> {
  requireValid('the root CA certificate of the swarm', anchorValidity(rootCaPem), clocks);
  const certificate = await peerCertificate(clock, clocks.remote, roleToOu(NodeRole.MANAGER));
  const what = `the certificate of the manager at ${clocks.remote}`;
  requireValid(what, validityOf(certificate), clocks);
}

function notAManager(remote: string): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', `${remote} returned no root CA certificate`);
}

/** Fetches the root certificate from `remote` without authenticating the server. */
async function fetchRootCa(
  clock: Clock,
  remote: string,
  signal: AbortSignal | undefined,
): Promise<GetRootCACertificateResponse> {
  // With `null`, Node.js would parse the system's CAs, and keep them for the life of the process.
  const noCa = Buffer.alloc(0);
  const unverified = grpcCredentials.createSsl(noCa, null, null, { rejectUnauthorized: false });
  const credentials = withServerName(unverified, roleToOu(NodeRole.MANAGER));
  const client = new Client(remote, credentials, GRPC_OPTIONS);
  const options = { clock, timeoutMs: RPC_TIMEOUT_MS, signal };
  return callAndClose(client, CAService.getRootCaCertificate, {}, options);
}

/**
 * The certificate that the TLS server at `addr` (host:port) shows, DER. Nothing is verified. Rejects
 * with SWM_UNAVAILABLE when it shows none within 5 s.
 */
export function peerCertificate(
  clock: Pick<Clock, 'setTimer'>,
  addr: string,
  servername: string,
): Promise<Buffer> {
  const { hostname, port } = new URL(`tls://${addr}`);
  const host = withoutBrackets(hostname);
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port), servername, rejectUnauthorized: false });
    const fail = (reason: string) => {
      socket.destroy();
      reject(new SwarmError('SWM_UNAVAILABLE', `TLS handshake with ${addr} failed: ${reason}`));
    };
    const timer = clock.setTimer(HANDSHAKE_TIMEOUT_MS, () =>
      fail(`no answer within ${HANDSHAKE_TIMEOUT_MS / 1000} s`),
    );
    socket.on('error', (error) => fail(error.message));
    socket.once('secureConnect', () => {
      const { raw } = socket.getPeerCertificate();
      if (raw) resolve(raw);
      socket.destroy();
    });
    socket.once('close', () => {
      timer.cancel();
      fail('the connection was closed');
    });
  });
}
