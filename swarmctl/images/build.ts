import type { Readable } from 'node:stream';
import { errorMessage } from '../../common/base/errors.ts';
import { type BuildInputs, CONTEXT_INCOMPLETE } from '../../common/docker/build/inputs.ts';
import { CONTEXT_LIMITS } from '../../common/limits/image.ts';
import { CliError } from '../base/cli-error.ts';
import type { Query } from '../client/client.ts';
import type { Context } from '../output/context.ts';
import { showProgress } from '../output/json-progress.ts';
import type { ProgressSink } from './build-progress.ts';
import type { BuildSecret } from './build-sources.ts';
import { type ContextSnapshot, packMembers } from './context-snapshot.ts';
import { ContextUpload, gzipped, postChunks } from './context-upload.ts';
import { registryConfig } from './registry-auth.ts';

export interface BuildRequest {
  /** Builds with one key have similar contexts. */
  readonly key: string;
  /** Set by a deploy. */
  readonly stack?: string;
  readonly main:
    | ContextSnapshot
    | { readonly dockerfile: string | undefined; readonly tar: Readable };
  /** Additional contexts, by name. */
  readonly directories: ReadonlyMap<string, ContextSnapshot>;
  readonly images: BuildInputs['Images'];
  readonly secrets: readonly BuildSecret[];
  readonly query: Query;
  readonly compress?: boolean | undefined;
}

const ATTEMPTS = 3;

/** Builds on the node. Resolves with the image ID. Throws ContextChanged. */
export async function sendBuild(
  context: Context,
  request: BuildRequest,
  progress: ProgressSink,
): Promise<string | undefined> {
  const { api } = context;
  const { compress = !api.host.startsWith('unix:'), directories, images, main, secrets } = request;
  const upload = new ContextUpload();
  const inputs = inputsOf(request, upload);
  const needsInputs = directories.size + Object.keys(images).length + secrets.length > 0;
  for (let attempt = 1; ; attempt++) {
    const hasCache =
      (needsInputs || inputs.Context || inputs.Stack) && (await upload.send(api, compress));
    if (needsInputs && !hasCache) {
      throw new CliError(
        `build secrets and additional contexts need swarmd 0.3.0: upgrade the node at ${api.host}`,
      );
    }
    try {
      return await postBuild(context, request, hasCache ? inputs : undefined, progress);
    } catch (error) {
      // The cache was pruned since the upload, or is damaged. An archive on stdin cannot be sent again.
      const canRepeat = attempt < ATTEMPTS && !('tar' in main);
      if (!canRepeat || !errorMessage(error).includes(CONTEXT_INCOMPLETE)) throw error;
    }
  }
}

function inputsOf(
  { directories, images, key, main, secrets, stack }: BuildRequest,
  upload: ContextUpload,
): BuildInputs {
  const cached = (snapshot: ContextSnapshot) => ({ Key: key, Pages: upload.add(snapshot) });
  const isCached = 'entries' in main && main.entries.length <= CONTEXT_LIMITS.entries.max;
  return {
    ...(stack && { Stack: stack }),
    ...(isCached && { Context: { ...cached(main), Dockerfile: main.dockerfileText } }),
    Directories: Object.fromEntries([...directories].map(([name, one]) => [name, cached(one)])),
    Images: images,
    Secrets: Object.fromEntries(secrets.map(({ data, id }) => [id, data.toString('base64')])),
  };
}

async function postBuild(
  context: Context,
  { compress, main, query }: BuildRequest,
  inputs: BuildInputs | undefined,
  progress: ProgressSink,
): Promise<string | undefined> {
  const json = inputs && Buffer.from(JSON.stringify(inputs));
  async function* body(): AsyncGenerator<Buffer> {
    if (json) yield json;
    // An archive on stdin may be compressed already.
    if ('tar' in main) yield* main.tar;
    else if (!inputs?.Context)
      yield* compress ? gzipped(packMembers(main.members)) : packMembers(main.members);
  }
  const headers = { 'X-Registry-Config': await registryConfig(context) };
  const options = { ...query, dockerfile: main.dockerfile, inputs: json?.length };
  const answer = await postChunks(context.api, '/build', body(), options, headers);
  let id: string | undefined;
  await showProgress(answer, undefined, (message) => {
    const { aux, stream } = message;
    progress(message);
    if (aux && 'ID' in aux) id = String(aux.ID);
    // A quiet build sends the ID as its only output.
    else if (query['q'] && stream) id = stream.trim();
  });
  return id;
}
