// A builder on a node runs as root, so only admins may use it. Other users build here and upload.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Caller } from '../../../common/api/access/roles.ts';
import { withArgumentKeys } from '../../../common/docker/dockerfile/argument-keys.ts';
import { withPortableSecretMounts } from '../../../common/docker/dockerfile/secret-mounts.ts';
import { splitReference } from '../../../common/docker/images/reference.ts';
import type { UploadUsage } from '../../../common/docker/images/uploaded-images.ts';
import { CliError } from '../../base/cli-error.ts';
import { ignoreNotFound } from '../../client/client.ts';
import { unpackTree } from '../../container/copy/unpack-tree.ts';
import {
  type ProgressFlags,
  type ProgressSink,
  withProgress,
} from '../../images/build-progress.ts';
import { type ContextSnapshot, packMembers } from '../../images/context-snapshot.ts';
import { uploadImage } from '../../images/image-upload.ts';
import {
  type BuilderName,
  buildLocally,
  findBuilder,
  removeLocally,
  saveLocally,
} from '../../images/local-builder.ts';
import { type Context, describeError } from '../../output/context.ts';
import { stackPath } from '../api.ts';
import { type ImageBuilder, imageContexts, keysOf, type PlannedBuild } from './built-images.ts';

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
  options: ProgressFlags & { readonly builder?: BuilderName },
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

  const localTag = localTags();
  const builtTags = new Set<string>();

  const build = async (planned: PlannedBuild, temporary: string, sink: ProgressSink) => {
    const { query, secrets } = planned.build;
    if (query['pull'] && planned.services.size > 0) {
      throw new CliError(
        `with "pull", ${builder.name} would look for a service: context in a registry: remove "pull"`,
      );
    }
    // Builders differ in the ignore files that they read. A copy has only the hashed files.
    const copy = async ({ members }: ContextSnapshot, name: string) => {
      const tar = Readable.from(packMembers(members), { objectMode: false });
      await unpackTree(tar, join(temporary, name), { keepOwner: false, within: temporary });
      return join(temporary, name);
    };
    const directory = await copy(planned.main, 'context');
    const contexts = Object.entries(imageContexts(planned, localTag)).map(
      ([name, { Image }]) => `${name}=docker-image://${Image}`,
    );
    for (const [name, snapshot] of planned.directories)
      contexts.push(`${name}=${await copy(snapshot, `context-${contexts.length}`)}`);
    const dockerfile = join(temporary, 'Dockerfile');
    const { dockerfileText: text, hidden } = planned.main;
    const args = JSON.parse(String(query['buildargs'] ?? '{}'));
    await writeFile(
      dockerfile,
      builder.name === 'docker' ? text : withArgumentKeys(withPortableSecretMounts(text), args),
    );
    await writeFile(
      `${dockerfile}.dockerignore`,
      ['# The copy is filtered already.', ...hidden, ''].join('\n'),
    );
    const local = {
      directory,
      dockerfile,
      contexts,
      secrets,
      query: { platform, ...query },
      tag: localTag(planned),
    };
    await buildLocally(builder, local, sink);
    builtTags.add(local.tag);
  };
  // The new image stays, because it holds the builder's cached steps.
  const removeSuperseded = async ({ deployed, tag }: PlannedBuild) => {
    const old = deployed && splitReference(deployed.image);
    if (!old?.tag || old.name !== splitReference(tag).name) return;
    const oldTag = `${LOCAL_REPOSITORY}:${old.tag}`;
    if (!builtTags.has(oldTag)) await removeLocally(builder, oldTag);
  };
  const publish = async (planned: PlannedBuild, temporary: string) => {
    const archive = join(temporary, 'image.tar');
    await saveLocally(builder, localTag(planned), archive);
    const { Digest, Platform } = await uploadImage(context.api, path, archive);
    return { image: `${planned.tag}@${Digest}`, platforms: [Platform] };
  };
  return {
    build(builds) {
      const subject = `${keysOf(builds)} with ${builder.name}`;
      return withProgress(context, { action: 'build', subject }, options, (sink) =>
        inTemporaryDirectory(context, (temporary) => build(builds[0], temporary, sink)),
      );
    },
    async publish(builds) {
      const init = { action: 'upload', subject: keysOf(builds) } as const;
      // The tag of an upload has no service in it.
      const image = await withProgress(context, init, options, () =>
        inTemporaryDirectory(context, (temporary) => publish(builds[0], temporary)),
      );
      for (const planned of builds) await removeSuperseded(planned);
      return builds.map(() => image);
    },
  };
}

/** Names images in the builder's store. Builds that differ only in their secrets share a version, and get a suffix. */
function localTags(): (planned: PlannedBuild) => string {
  const identities = new Map<string, string[]>();
  return ({ identity, tag }) => {
    const name = `${LOCAL_REPOSITORY}:${splitReference(tag).tag}`;
    const known = [...new Set([...(identities.get(name) ?? []), identity])];
    identities.set(name, known);
    const index = known.indexOf(identity);
    return index === 0 ? name : `${name}-${index}`;
  };
}

async function inTemporaryDirectory<T>(
  context: Context,
  action: (directory: string) => Promise<T>,
): Promise<T> {
  const temporary = await mkdtemp(join(tmpdir(), 'swarmctl-build-'));
  try {
    return await action(temporary);
  } finally {
    await rm(temporary, { recursive: true, force: true }).catch((error: unknown) =>
      context.err.write(`WARNING: cannot remove ${temporary}: ${describeError(error)}\n`),
    );
  }
}
