import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TlsIdentity } from '../../common/net/tls-files.ts';
import { writeFileAtomic } from '../../common/storage/atomic-file.ts';
import { endMarker, packBytes } from '../../common/tar/writer.ts';
import { CliError } from '../cli-error.ts';
import { contextPaths, readJsonFile } from '../docker-config.ts';

const CONTEXT_NAME = /^[a-zA-Z0-9][a-zA-Z0-9_.+-]+$/;
const PEM_FILES = ['ca', 'cert', 'key'] as const;
const PRIVATE = 0o600;

export interface DockerContext {
  readonly name: string;
  readonly user: string;
  readonly host: string;
}

type Meta = ReturnType<typeof metaOf>;

/** Throws CliError unless the context is new, or an earlier one for the same user and host. */
export async function checkContext(env: NodeJS.ProcessEnv, context: DockerContext): Promise<void> {
  const { name } = context;
  if (!CONTEXT_NAME.test(name) || name === 'default') {
    throw new CliError(`"${name}" is not a valid name for a Docker context: use --context NAME`);
  }
  const old = readJsonFile<Partial<Meta>>((await contextPaths(env, name)).meta);
  const isSameUser = old?.Metadata?.Description === metaOf(context).Metadata.Description;
  if (!old || (isSameUser && old.Endpoints?.docker?.Host === context.host)) return;
  throw new CliError(
    `Docker context "${name}" exists for another user or host: use --context NAME, or run "docker context rm ${name}"`,
  );
}

/** Writes the context into the store of the `docker` CLI. */
export async function saveContext(
  env: NodeJS.ProcessEnv,
  context: DockerContext,
  tls: TlsIdentity,
): Promise<void> {
  const paths = await contextPaths(env, context.name);
  for (const file of PEM_FILES) {
    await writeFileAtomic(join(paths.tls, `${file}.pem`), tls[file], PRIVATE);
  }
  await writeFileAtomic(paths.meta, JSON.stringify(metaOf(context)), PRIVATE);
}

export function checkExportPath(path: string): void {
  if (existsSync(path)) throw new CliError(`${path} exists: remove it, or choose another --output`);
}

/** Writes the archive that `docker context import` reads. */
export async function exportContext(
  path: string,
  context: DockerContext,
  tls: TlsIdentity,
): Promise<void> {
  const tar = [
    packBytes('meta.json', JSON.stringify(metaOf(context))),
    ...PEM_FILES.map((file) => packBytes(`tls/docker/${file}.pem`, tls[file], { mode: PRIVATE })),
    endMarker(),
  ];
  await writeFile(path, tar, { flag: 'wx', mode: PRIVATE });
}

function metaOf({ name, user, host }: DockerContext) {
  return {
    Name: name,
    Metadata: { Description: `swarm user ${user}` },
    Endpoints: { docker: { Host: host, SkipTLSVerify: false } },
  };
}
