import { type ChannelCredentials, Client } from '@grpc/grpc-js';
import type { Clock } from '../../../../common/async/clock.ts';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { isRemovedFromSwarm } from '../../../../common/cluster/removed-node.ts';
import { GRPC_OPTIONS } from '../../../../common/system/grpc/options.ts';
import { isValidAt, type Validity, validityOf } from '../pki/clock-skew.ts';
import { identityOfCertificate } from '../pki/identity.ts';
import { RootCa } from '../pki/root-ca.ts';
import type { NodeFiles } from '../pki/state-files.ts';
import { createCertificateRequest } from '../pki/x509.ts';
import { anonymousCredentials } from './credentials.ts';
import { exchangeExpiredCertificate, obtainCertificate } from './obtain-certificate.ts';
import { tryEach } from './try-each.ts';

/** This node's manager, which can sign the node's certificate without a leader. */
export interface LocalSigner {
  signOwnCertificate(csrPem: string, covering: Validity): Promise<string>;
}

export interface RenewalSources {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The managers to ask, in this order. */
  readonly remotes: readonly string[];
  /** Mutual TLS with the current certificate. */
  readonly credentials: () => ChannelCredentials;
  readonly localSigner: () => LocalSigner | undefined;
}

export interface NextCertificate {
  readonly files: NodeFiles;
  /** Signed by the local manager, so the node's record in the store does not have it. */
  readonly isProvisional: boolean;
}

/**
 * Obtains the successor of the certificate in `files`. The leader is asked first even if this node is a
 * manager, because only the leader knows whether the node was demoted or removed while it was down.
 */
export async function nextCertificate(
  sources: RenewalSources,
  files: NodeFiles,
): Promise<NextCertificate> {
  const isValid = isValidAt(validityOf(files.certificatePem), sources.clock.now());
  try {
    return { files: await fromLeader(sources, files, isValid), isProvisional: false };
  } catch (error) {
    const signer = sources.localSigner();
    const isFinal = isValid || sources.signal.aborted || isRemovedFromSwarm(errorMessage(error));
    if (isFinal || !signer) throw error;
    return { files: await fromLocalSigner(signer, files), isProvisional: true };
  }
}

function fromLeader(
  { clock, credentials, remotes, signal }: RenewalSources,
  files: NodeFiles,
  isValid: boolean,
): Promise<NodeFiles> {
  const { clusterId } = identityOfCertificate(files.certificatePem);
  return tryEach(remotes, async (remote) => {
    const tls = isValid ? credentials() : anonymousCredentials(files.rootCaPem, clusterId);
    const client = new Client(remote, tls, GRPC_OPTIONS);
    try {
      return isValid
        ? await obtainCertificate(client, files.rootCaPem, { clock, signal })
        : await exchangeExpiredCertificate(client, files, { clock, signal });
    } finally {
      client.close();
    }
  });
}

/** The new certificate covers the old one's validity, so it stays usable if the clock was wrong. */
async function fromLocalSigner(signer: LocalSigner, files: NodeFiles): Promise<NodeFiles> {
  const { rootCaPem } = files;
  const { csrPem, privateKeyPem: keyPem } = await createCertificateRequest();
  const certificatePem = await signer.signOwnCertificate(csrPem, validityOf(files.certificatePem));
  if (new RootCa(rootCaPem).signedChain(certificatePem))
    return { rootCaPem, certificatePem, keyPem };
  throw new SwarmError('SWM_UNAVAILABLE', 'the store of this manager has an outdated root CA');
}
