// A builder on a node runs as root, so only admins may use it. Other users build here and upload.
import { createReadStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { json } from 'node:stream/consumers';
import { constants, createGzip } from 'node:zlib';
import type { Caller } from '../../common/access.ts';
import { splitReference } from '../../common/docker/image-reference.ts';
import type { UploadedImage, UploadUsage } from '../../common/docker/uploaded-images.ts';
import { CliError } from '../cli-error.ts';
import { ignoreNotFound } from '../client.ts';
import { type Context, describeError, print } from '../context.ts';
import { unpackTree } from '../copy/unpack-tree.ts';
import { type BuilderName, buildLocally, findBuilder } from '../images/local-builder.ts';
import { stackPath } from './api.ts';
import { contextOf, type ImageBuilder } from './built-images.ts';

const LOCAL_REPOSITORY = 'localhost/swarmctl-build';

export async function isAdmin({ api }: Context): Promise<boolean> {
  // A daemon without this route has no roles.
  const caller = await api.get<Caller>('/whoami').catch(ignoreNotFound);
  return !caller || caller.Role === 'admin';
}

/** Throws CliError if this machine cannot build, or the manager would accept no upload. */
export async function clientBuilder(
  context: Context,
  stack: string,
  options: { readonly builder?: BuilderName; readonly quiet?: boolean },
): Promise<ImageBuilder> {
  const path = stackPath(stack, 'uploads');
  const usage = await context.api.get<UploadUsage>(path).catch(ignoreNotFound);
  if (!usage) {
    throw new CliError(
      'this manager accepts no uploaded images: upgrade it to 0.3.0, or push them to a registry and deploy with --no-build',
    );
  }
  if (usage.Refusal) throw new CliError(usage.Refusal);
  const builder = await findBuilder(context, options.builder);
  // Elsewhere the builder runs in a VM, and Node.js may be emulated.
  const isNative =
    process.platform === 'linux' &&
    usage.Architecture === (process.arch === 'x64' ? 'amd64' : process.arch);
  const platform = isNative ? undefined : `linux/${usage.Architecture}`;

  return async ({ build, tag }) => {
    if (!options.quiet) print(context, `Building ${build.key} with ${builder.name}`);
    const temporary = await mkdtemp(join(tmpdir(), 'swarmctl-build-'));
    try {
      const [directory, archive] = [join(temporary, 'context'), join(temporary, 'image.tar')];
      // Builders differ in the ignore files that they read. The copy has only the hashed files.
      const { dockerfile = 'Dockerfile', tar } = contextOf(build);
      await unpackTree(tar, directory, { keepOwner: false, within: temporary });
      const local = {
        directory,
        archive,
        dockerfile: join(directory, dockerfile),
        query: { platform, ...build.query },
        tag: `${LOCAL_REPOSITORY}:${splitReference(tag).tag}`,
      };
      await buildLocally(builder, local, options.quiet ? undefined : context.out);
      if (!options.quiet) print(context, `Uploading ${build.key}`);
      const { Digest, Platform } = await upload(context, path, archive);
      return { image: `${tag}@${Digest}`, platforms: [Platform] };
    } finally {
      await rm(temporary, { recursive: true, force: true }).catch((error: unknown) =>
        context.err.write(`WARNING: cannot remove ${temporary}: ${describeError(error)}\n`),
      );
    }
  };
}

async function upload({ api }: Context, path: string, archive: string): Promise<UploadedImage> {
  const gzip = createGzip({ level: constants.Z_BEST_SPEED });
  // A read error destroys `gzip`, which fails the request.
  pipeline(createReadStream(archive), gzip, () => {});
  try {
    return (await json(await api.upload('POST', path, gzip))) as UploadedImage;
  } finally {
    gzip.destroy();
  }
}
