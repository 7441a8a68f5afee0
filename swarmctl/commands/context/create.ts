import { createReadStream } from 'node:fs';
import type { Command } from 'commander';
import { readCaFile, readTlsFiles, type TlsIdentity } from '../../../common/net/tls-files.ts';
import { CliError } from '../../base/cli-error.ts';
import { connectionTo } from '../../client/connection.ts';
import { unpackContext } from '../../contexts/archive.ts';
import { newContext, readContext, type StoredContext, writeContext } from '../../contexts/store.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { type Context, print } from '../../output/context.ts';

interface CreateFlags {
  readonly description?: string;
  readonly docker?: string;
}

const ENDPOINT = 'host=ADDRESS[,ca=FILE,cert=FILE,key=FILE]';

export function register(group: Command, context: Context): void {
  const create = group
    .command('create')
    .description('Save the address of an existing cluster')
    .argument('<context>')
    .option('--docker <endpoint>', `${ENDPOINT}, such as host=ssh://root@vm1`)
    .option('--description <text>', 'text for "context ls"')
    .action(async (name: string, { description, docker = '' }: CreateFlags) => {
      const { host, tls } = await readEndpoint(docker);
      await add(
        context,
        newContext(name, host, description ? { Description: description } : {}),
        tls,
      );
    });
  refuseFlag(create, '--from <context>', `use --docker ${ENDPOINT}`);
  group
    .command('import')
    .description('Import a file of "user create --output" or "docker context export"')
    .argument('<context>')
    .argument('<file>', 'tar archive, or - for stdin')
    .action(async (name: string, file: string) => {
      const archive = await unpackContext(file === '-' ? context.input : createReadStream(file));
      await add(context, { ...archive.context, Name: name }, archive.tls);
    });
}

async function readEndpoint(text: string): Promise<{ host: string; tls: Partial<TlsIdentity> }> {
  const pairs = text.split(',').map((pair) => /^(host|ca|cert|key)=(.+)$/.exec(pair.trim()));
  const field = (key: string) => pairs.findLast((pair) => pair?.[1] === key)?.[2];
  const host = field('host');
  if (!host || pairs.includes(null))
    throw new CliError(`invalid endpoint "${text}": use --docker ${ENDPOINT}`);
  const files = { tlscacert: field('ca'), tlscert: field('cert'), tlskey: field('key') };
  // Validates the address and the files, without connecting.
  await connectionTo(host, { ...files, requiresTls: Boolean(files.tlscacert) });
  const identity = files.tlscert ? readTlsFiles(files, `swarmctl -H ${host}`) : undefined;
  return { host, tls: identity ?? readCaFile(files) };
}

async function add(
  context: Context,
  stored: StoredContext,
  tls: Partial<TlsIdentity>,
): Promise<void> {
  const { Name } = stored;
  if (readContext(context.env, Name)) {
    throw new CliError(
      `context "${Name}" exists: choose another name, or run "swarmctl context rm ${Name}"`,
    );
  }
  await writeContext(context.env, stored, tls);
  print(context, Name);
  context.err.write(`To use it: swarmctl context use ${Name}\n`);
}
