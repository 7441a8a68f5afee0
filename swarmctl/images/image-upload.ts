import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { json } from 'node:stream/consumers';
import type { UploadedImage, UploadUsage } from '../../common/docker/images/uploaded-images.ts';
import { TarReader } from '../../common/formats/tar/reader.ts';
import { endMarker, headersOf, packEntry } from '../../common/formats/tar/writer.ts';
import { type ApiClient, ApiError } from '../client/client.ts';
import { gzipped, postChunks } from './context-upload.ts';

/** Smaller members, such as the config, are always sent. */
const MIN_BYTES = 32 * 1024;
/** Their digests must fit into a URL. */
const MAX_LAYERS = 100;

/** Uploads the result of `docker save` to a stack's `path`, without the layers of its earlier uploads. */
export async function uploadImage(
  api: ApiClient,
  path: string,
  archive: string,
): Promise<UploadedImage> {
  const layers = await largeMembers(archive);
  const { Layers = [] } = await api.get<UploadUsage>(path, { layer: [...layers.values()] });
  const send = async (stored: ReadonlyMap<string, string>) =>
    (await json(await postChunks(api, path, gzipped(withLinks(archive, stored))))) as UploadedImage;
  try {
    return await send(new Map([...layers].filter(([, digest]) => Layers.includes(digest))));
  } catch (error) {
    // The manager has removed a layer since it answered.
    if (error instanceof ApiError && error.code === 'SWM_CONFLICT') return send(new Map());
    throw error;
  }
}

function membersOf(archive: string) {
  const input = createReadStream(archive, { highWaterMark: 1024 * 1024 });
  return new TarReader(input, { isLenient: true }).members();
}

/** Digests by path. */
async function largeMembers(archive: string): Promise<Map<string, string>> {
  const found: { path: string; size: number; digest: string }[] = [];
  for await (const { content, entry } of membersOf(archive)) {
    if (entry.size < MIN_BYTES) continue;
    const hash = createHash('sha256');
    for await (const chunk of content) hash.update(chunk);
    found.push({ ...entry, digest: `sha256:${hash.digest('hex')}` });
  }
  const largest = found.sort((a, b) => b.size - a.size).slice(0, MAX_LAYERS);
  return new Map(largest.map(({ digest, path }) => [path, digest]));
}

/** A stored layer becomes a hard link to its digest. */
async function* withLinks(
  archive: string,
  stored: ReadonlyMap<string, string>,
): AsyncGenerator<Buffer> {
  for await (const { content, entry } of membersOf(archive)) {
    const target = stored.get(entry.path);
    if (target) yield headersOf({ ...entry, type: 'link', size: 0, target });
    else yield* packEntry(entry, () => content);
  }
  yield endMarker();
}
