// Builds an image with a tool on the client's machine.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { errorMessage } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import { splitReference } from '../../common/docker/images/reference.ts';
import { CliError } from '../base/cli-error.ts';
import type { Query } from '../client/client.ts';
import type { Context } from '../output/context.ts';
import { withoutStyles } from '../output/text-output.ts';
import type { ProgressSink } from './build-progress.ts';
import type { BuildSecret } from './build-sources.ts';

/** In order of preference. */
export const BUILDERS = ['docker', 'podman', 'buildah'] as const;
export type BuilderName = (typeof BUILDERS)[number];

export interface LocalBuilder {
  readonly name: BuilderName;
  readonly env: NodeJS.ProcessEnv;
}

export interface LocalBuild {
  readonly directory: string;
  readonly dockerfile: string;
  /** Options, as in the query of `POST /build`. */
  readonly query: Query;
  /** The image's name in the builder's store. */
  readonly tag: string;
  /** `NAME=DIRECTORY` or `NAME=docker-image://IMAGE`. */
  readonly contexts: readonly string[];
  readonly secrets: readonly BuildSecret[];
}

const PROBE_TIMEOUT_MS = 30_000;
/** How much of the output of `save` an error quotes. */
const TAIL_CHARACTERS = 2_000;

/** The first builder that works. Throws CliError with the reason for each that does not. */
export async function findBuilder(context: Context, only?: BuilderName): Promise<LocalBuilder> {
  const { SWARM_USER_TOKEN: _token, ...env } = context.env;
  const reasons: string[] = [];
  for (const name of only ? [only] : BUILDERS) {
    try {
      const builder = { name, env: name === 'docker' ? await dockerEnv(context, env) : env };
      await probe(builder, [name === 'docker' ? 'version' : 'info']);
      return builder;
    } catch (error) {
      const said = (error as { stderr?: string }).stderr?.trim().split('\n').at(-1);
      const reason =
        errorCode(error) === 'ENOENT' ? 'not installed' : said || errorMessage(error).trim();
      reasons.push(`${name}: ${reason}`);
    }
  }
  throw new CliError(
    `the images must be built on this machine, and no builder works (${reasons.join('; ')}). Install one, or push the images to a registry and deploy with --no-build`,
  );
}

export async function buildLocally(
  builder: LocalBuilder,
  build: LocalBuild,
  output: ProgressSink,
): Promise<void> {
  const env = { ...builder.env };
  // No copy is written, which an interrupted deploy would leave behind.
  const secrets = build.secrets.map(({ data, file, id }, index) => {
    if (file && /[,"]/.test(file))
      throw new CliError(
        `${builder.name} cannot read secret ${id}: its path has a comma or a quote`,
      );
    if (file) return `id=${id},type=file,src=${file}`;
    const variable = `SWARMCTL_BUILD_SECRET_${index}`;
    env[variable] = data.toString();
    return `id=${id},env=${variable}`;
  });
  await run({ ...builder, env }, buildArguments(builder.name, build, secrets), output);
}

/** Writes the image to `archive`, in the format of `docker save`. */
export async function saveLocally(
  builder: LocalBuilder,
  tag: string,
  archive: string,
): Promise<void> {
  const save = {
    docker: ['save', `--output=${archive}`, tag],
    podman: ['save', '--format=docker-archive', `--output=${archive}`, tag],
    // Its default authfile, $DOCKER_CONFIG/config.json, would have to exist.
    buildah: ['push', '--authfile=', tag, `docker-archive:${archive}`],
  };
  await run(builder, save[builder.name], undefined);
}

/** Never rejects: the image may be in use, or was built on another machine. */
export async function removeLocally(builder: LocalBuilder, tag: string): Promise<void> {
  await run(builder, ['rmi', tag], undefined).catch(() => undefined);
}

/** `docker` shares DOCKER_HOST and contexts with `swarmctl`, so it may point at the swarm. */
async function dockerEnv({ api }: Context, env: NodeJS.ProcessEnv): Promise<NodeJS.ProcessEnv> {
  const inspect = ['context', 'inspect', '--format={{.Endpoints.docker.Host}}'];
  if ((await probe({ name: 'docker', env }, inspect)) !== api.host) return env;
  const kept = Object.entries(env).filter(([key]) => !/^DOCKER_(HOST|TLS|CERT_PATH)/.test(key));
  return { ...Object.fromEntries(kept), DOCKER_CONTEXT: 'default' };
}

async function probe({ env, name }: LocalBuilder, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(name, args, { env, timeout: PROBE_TIMEOUT_MS })).stdout.trim();
}

function buildArguments(
  name: BuilderName,
  build: LocalBuild,
  secrets: readonly string[],
): string[] {
  const { directory, dockerfile, query, tag } = build;
  const isDocker = name === 'docker';
  const parsed = <T>(key: string): T => JSON.parse(String(query[key] ?? '[]'));
  const pairs = (key: string) => Object.entries(parsed<object>(key)).map((pair) => pair.join('='));
  const options: Query = {
    file: dockerfile,
    tag,
    'build-arg': pairs('buildargs'),
    'build-context': build.contexts,
    secret: secrets,
    label: pairs('labels'),
    // podman and buildah refuse a tag here.
    'cache-from': parsed<string[]>('cachefrom').map((image) =>
      isDocker ? image : splitReference(image).name,
    ),
    ulimit: parsed<{ Name: string; Soft: number; Hard: number }[]>('ulimits').map(
      ({ Name, Soft, Hard }) => `${Name}=${Soft}:${Hard}`,
    ),
    target: query['target'],
    platform: query['platform'],
    network: query['networkmode'],
    'add-host': query['extrahosts'],
    'shm-size': query['shmsize'],
  };
  return [
    'build',
    // Their default, the OCI format, drops HEALTHCHECK.
    ...(isDocker ? [] : ['--format=docker', '--layers']),
    ...(query['nocache'] ? ['--no-cache'] : []),
    ...(query['pull'] ? [isDocker ? '--pull' : '--pull=always'] : []),
    ...Object.entries(options).flatMap(([flag, values]) =>
      [values ?? []].flat().map((value) => `--${flag}=${value}`),
    ),
    directory,
  ];
}

async function run(
  { env, name }: LocalBuilder,
  args: readonly string[],
  output: ProgressSink | undefined,
): Promise<void> {
  const child = spawn(name, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
  let tail = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      const text = withoutStyles(chunk).replace(/\r+\n?/g, '\n');
      if (output) output({ stream: text });
      else tail = (tail + text).slice(-TAIL_CHARACTERS);
    });
  }
  const [code, signal] = await once(child, 'close');
  if (code !== 0)
    throw new CliError(`${name} ${args[0]} exited with ${code ?? signal}\n${tail}`.trim());
}
