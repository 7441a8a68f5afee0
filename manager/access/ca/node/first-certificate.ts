import type { Clock } from '../../../../common/async/clock.ts';
import { Cluster } from '../../../../proto/gen/swarm/objects.ts';
import { CAConfig } from '../../../../proto/gen/swarm/specs.ts';
import type { PostJson } from '../pki/external-ca.ts';
import { checkedRoot, requireCertificateOfKey } from '../pki/next-root.ts';
import { createRootCa, type RootCa } from '../pki/root-ca.ts';
import type { NodeFiles } from '../pki/state-files.ts';
import type { CertificateIdentity } from '../pki/types.ts';
import { createCertificateRequest } from '../pki/x509.ts';
import { NodeSigner } from '../signing/node-signer.ts';

/**
 * The root of a new cluster, and the certificate of its first manager. The root is the one that `caConfig`
 * brings, or that its first external CA signs for, or else a generated one. Throws like `nextRootCa`.
 */
export async function firstCertificate(
  { clock, post }: { readonly clock: Clock; readonly post: PostJson },
  identity: CertificateIdentity,
  caConfig: CAConfig = CAConfig.fromPartial({}),
): Promise<{ readonly rootCa: RootCa; readonly files: NodeFiles }> {
  requireCertificateOfKey(caConfig);
  const given = [caConfig.signingCaCert, ...caConfig.externalCas.map(({ caCert }) => caCert)];
  const signingCaCert = given.find((pem) => pem.length > 0);
  // What an external CA is shown. Without the root's key, there is no certificate yet.
  let files: NodeFiles = { rootCaPem: `${signingCaCert}`, certificatePem: '', keyPem: '' };
  const components = { clock, external: { post, tls: () => files } };
  const clusterOf = (config: CAConfig, caCert: Buffer, caKey = ''): Cluster =>
    Cluster.fromPartial({
      id: identity.clusterId,
      spec: { caConfig: config },
      rootCa: { caCert, caKey: Buffer.from(caKey) },
    });
  const rootCa = signingCaCert
    ? await checkedRoot(components, clusterOf(caConfig, signingCaCert), {
        ...caConfig,
        signingCaCert,
      })
    : await createRootCa(clock.now());
  const rootCaPem = rootCa.certificatePem;
  const { csrPem, privateKeyPem: keyPem } = await createCertificateRequest();
  const sign = async (config: CAConfig): Promise<NodeFiles> => {
    const cluster = clusterOf(config, Buffer.from(rootCaPem), rootCa.keyPem);
    const certificatePem = await new NodeSigner(components).sign(cluster, csrPem, identity);
    return { rootCaPem, certificatePem, keyPem };
  };
  if (rootCa.keyPem) files = await sign({ ...caConfig, externalCas: [] });
  // An external CA signs for all other nodes even if the swarm has the key, so it must work now.
  if (caConfig.externalCas.length > 0) files = await sign(caConfig);
  return { rootCa, files };
}
