import type { Command } from 'commander';
import type { Swarm } from '../../../common/api/docker/objects.ts';
import { incremented } from '../../../common/formats/json/large-integer.ts';
import { CliError } from '../../base/cli-error.ts';
import {
  type ExternalCaFlag,
  externalCaOption,
  readExternalCas,
  readPem,
} from '../../cluster/swarm/external-ca.ts';
import { waitForRotation } from '../../cluster/swarm/root-progress.ts';
import { parseDuration } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';

interface CaFlags {
  rotate?: boolean;
  caCert?: string;
  caKey?: string;
  certExpiry?: number;
  externalCa?: readonly ExternalCaFlag[];
  detach?: boolean;
  quiet?: boolean;
}

/** Flags that require `--rotate`, with their command-line names. */
const ROTATION_FLAGS = [
  ['caCert', 'ca-cert'],
  ['caKey', 'ca-key'],
  ['certExpiry', 'cert-expiry'],
  ['externalCa', 'external-ca'],
] as const;

/** `swarm ca`: prints the root certificate, or replaces it. */
export function register(parent: Command, context: Context): void {
  parent
    .command('ca')
    .description('Print or rotate the root CA certificate of the swarm')
    .option('--rotate', 'rotate the root CA; renews all node certificates and join tokens')
    .option('--ca-cert <file>', 'new root CA certificate in PEM format (default: generate one)')
    .option('--ca-key <file>', 'private key of the new root CA in PEM format')
    .option(
      '--cert-expiry <duration>',
      'validity period of node certificates, e.g. 720h (initially 2160h)',
      parseDuration,
    )
    .addOption(externalCaOption())
    .option('-d, --detach', 'return without waiting for all nodes to renew their certificates')
    .option('-q, --quiet', 'do not print progress')
    .action((flags: CaFlags) => (flags.rotate ? rotate(context, flags) : show(context, flags)));
}

async function show(context: Context, flags: CaFlags): Promise<void> {
  const misplaced = ROTATION_FLAGS.find(([key]) => flags[key] !== undefined);
  if (misplaced) {
    const message = `\`--${misplaced[1]}\` flag requires the \`--rotate\` flag to update the CA`;
    throw new CliError(message);
  }
  await printRoot(context);
}

async function rotate(context: Context, flags: CaFlags): Promise<void> {
  if (flags.caKey && !flags.caCert) {
    throw new CliError('the --ca-key flag requires the --ca-cert flag');
  }
  if (flags.caCert && !flags.caKey && !flags.externalCa) {
    throw new CliError(
      'the --ca-cert flag requires that a --ca-key flag and/or --external-ca flag be provided as well',
    );
  }
  const { Spec, Version } = await context.api.get<Swarm>('/swarm');
  await context.api.post('/swarm/update', {
    query: { version: Version.Index },
    body: { ...Spec, CAConfig: { ...Spec.CAConfig, ...(await caConfig(Spec.CAConfig, flags)) } },
  });
  if (flags.detach) return;
  await waitForRotation(context, flags);
  if (!flags.quiet) await printRoot(context);
}

async function caConfig(before: Swarm['Spec']['CAConfig'], flags: CaFlags) {
  const SigningCACert = flags.caCert ? readPem(flags.caCert) : '';
  const SigningCAKey = flags.caKey ? readPem(flags.caKey) : '';
  return {
    SigningCACert,
    SigningCAKey,
    ...(SigningCACert ? {} : { ForceRotate: incremented(before.ForceRotate ?? 0) }),
    ...(flags.certExpiry === undefined ? {} : { NodeCertExpiry: flags.certExpiry }),
    ...(flags.externalCa
      ? { ExternalCAs: await readExternalCas(flags.externalCa, SigningCACert) }
      : {}),
  };
}

async function printRoot(context: Context): Promise<void> {
  const { TLSInfo } = await context.api.get<Swarm>('/swarm');
  print(context, TLSInfo?.TrustRoot?.trimEnd() || 'No CA information available');
}
