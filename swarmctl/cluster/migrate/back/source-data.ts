// Replaces a volume or host path at the source. The Engine API cannot move files, so a container does.

import { posix } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { errorMessage } from '../../../../common/base/errors.ts';
import { isBindName } from '../../../../common/data/names.ts';
import { encodeUtf8, withPrefix } from '../../../../common/formats/tar/entry.ts';
import { expandSparse } from '../../../../common/formats/tar/expand-sparse.ts';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import { endMarker, packEntry } from '../../../../common/formats/tar/writer.ts';
import { CliError } from '../../../base/cli-error.ts';
import { type ApiClient, ApiError, ignoreNotFound } from '../../../client/client.ts';
import { showProgress } from '../../../output/json-progress.ts';
import { withTransfer } from '../apply/transfer.ts';
import { COMPOSE_LABELS } from '../compose/as-swarm.ts';
import { type Container, placeKey } from '../model.ts';
import { shownPlace } from '../plan/lines.ts';
import { engineOf, type Session, say } from '../session.ts';
import { NodeFiles, TEMPORARY, TEMPORARY_FILTER } from '../source/files.ts';
import type { ReturnedCopy } from './plan.ts';
import { LACKS_TOOLS, PREPARE, REPLACED, SWAP } from './scripts.ts';
import { TreeDigest } from './tree-digest.ts';

const [DATA, PARENT] = ['/swarmctl/data', '/swarmctl/parent'];
const FALLBACK_IMAGE = 'busybox:latest';

export class SourceData {
  readonly #session: Session;
  readonly #api: ApiClient;
  readonly #copy: ReturnedCopy;
  /** On the source's host. */
  readonly #path: string;
  #image = '';
  #incoming = '';

  constructor(session: Session, copy: ReturnedCopy) {
    const { nodeId, name } = copy.from;
    this.#session = session;
    this.#api = engineOf(session, nodeId).api;
    this.#copy = copy;
    this.#path =
      session.source.engines.get(nodeId)?.volumes.find(({ Name }) => Name === name)?.Mountpoint ??
      name;
  }

  /** Finds an image with a shell among `images`, or pulls one. Changes no data. */
  async prepare(images: readonly string[]): Promise<void> {
    // An interrupted run's script goes on without it.
    for (const { Id } of await this.#api.get<Container[]>('/containers/json', TEMPORARY_FILTER))
      await this.#api.post(`/containers/${Id}/wait`).catch(ignoreNotFound);
    for (const image of [...images, FALLBACK_IMAGE]) if (await this.#tryImage(image)) return;
    const pull = await this.#api
      .stream('POST', '/images/create', { query: { fromImage: FALLBACK_IMAGE } })
      .catch(() => undefined);
    if (pull) await showProgress(pull, undefined);
    if (!(await this.#tryImage(FALLBACK_IMAGE)))
      throw new CliError(
        `moving the files of ${this.#copy.from.text} needs an image with a shell: load ${FALLBACK_IMAGE} on that node`,
      );
  }

  /** Throws unless the source then has the volume's files. */
  async replace(): Promise<void> {
    const session = this.#session;
    const { from, to } = this.#copy;
    const id = await this.#create(SWAP);
    say(session, `Copying volume ${to.text} to the source`);
    const sent = await this.#stage(id).catch(async (error: unknown) => {
      await this.#tryImage(this.#image).catch(() => {});
      throw new CliError(`cannot copy volume ${to.text} to ${from.text}: ${errorMessage(error)}`);
    });
    say(session, `Replacing the files of ${shownPlace(from)}`);
    await this.#api.post(`/containers/${id}/start`);
    const kept = this.#outputOf(await this.#result(id));
    say(session, `  the earlier ones are in ${posix.join(posix.dirname(this.#path), kept)}`);
    say(session, `Verifying ${shownPlace(from)}`);
    if (!(await this.#readDigest(this.#incoming.startsWith(PARENT))).contains(sent))
      throw new CliError(
        `${from.text} differs from volume ${to.text} after the copy: stop what writes to it, and repeat the command`,
      );
  }

  /** Whether the source has every file of the volume. */
  async hasVolume(): Promise<boolean> {
    const { from, to } = this.#copy;
    say(this.#session, `Comparing volume ${to.text} with the source`);
    const found = isBindName(from.name)
      ? await new NodeFiles(this.#api).describe(from.name, [])
      : undefined;
    if (found?.kind === 'other') return false;
    const archive = await this.#session.cluster.stream('GET', '/volume-archive', {
      query: { volume: placeKey(to) },
    });
    const here = await TreeDigest.of(expandSparse(archive));
    return (await this.#readDigest(found?.kind === 'file')).contains(here);
  }

  async #stage(id: string): Promise<TreeDigest> {
    const digest = new TreeDigest();
    // Docker refuses a symlink that leaves the directory into which it extracts, so that is the root.
    const prefix = encodeUtf8(`${this.#incoming.slice(1)}/`);
    async function* staged(tar: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
      for await (const member of new TarReader(expandSparse(tar)).members()) {
        const { entry } = member;
        const xattrs = entry.xattrs.filter(([key]) => !key.startsWith('trusted.swarm.'));
        if (entry.size === 0) await digest.read(member);
        yield* packEntry(withPrefix(prefix, { ...entry, xattrs }), () => digest.add(member));
      }
      yield endMarker();
    }
    const query = { volume: placeKey(this.#copy.to), stop: true };
    const archive = await this.#session.cluster.stream('GET', '/volume-archive', { query });
    await withTransfer(this.#session, archive, async (tar) =>
      text(
        await this.#api.upload('PUT', `/containers/${id}/archive`, Readable.from(staged(tar)), {
          path: '/',
        }),
      ),
    );
    return digest;
  }

  async #readDigest(isFile: boolean): Promise<TreeDigest> {
    const open = await new NodeFiles(this.#api).open(this.#copy.from.name, { isFile });
    return withTransfer(this.#session, await open(), TreeDigest.of);
  }

  /** False if the node lacks the image, or the image a shell or its tools. */
  async #tryImage(image: string): Promise<boolean> {
    this.#image = image;
    const id = await this.#create(PREPARE).catch(ignoreNotFound);
    if (!id) return false;
    try {
      await this.#api.post(`/containers/${id}/start`);
    } catch (error) {
      if (error instanceof ApiError && error.status === 400) return false;
      throw error;
    }
    const result = await this.#result(id);
    if (result.status === LACKS_TOOLS) return false;
    this.#incoming = this.#outputOf(result);
    return true;
  }

  async #create(command: readonly string[]): Promise<string> {
    const suffix = `${REPLACED}${new Date().toISOString().replace(/\W/g, '')}`;
    const body = {
      Image: this.#image,
      Entrypoint: [...command, DATA, PARENT, posix.basename(this.#path), suffix],
      User: '0:0',
      Tty: true,
      Healthcheck: { Test: ['NONE'] },
      // A built image has its project's labels, and Compose would take the helper for a replica.
      Labels: { ...TEMPORARY, [COMPOSE_LABELS.project]: '' },
      HostConfig: {
        NetworkMode: 'none',
        SecurityOpt: ['label=disable'],
        LogConfig: { Type: 'json-file' },
        Mounts: [
          { Type: 'bind', Source: this.#path, Target: DATA },
          {
            Type: 'bind',
            Source: posix.dirname(this.#path),
            Target: PARENT,
            BindOptions: { NonRecursive: true },
          },
        ],
      },
    };
    return (await this.#api.post<{ Id: string }>('/containers/create', { body })).Id;
  }

  async #result(id: string): Promise<ScriptResult> {
    const { StatusCode } = await this.#api.post<{ StatusCode: number }>(`/containers/${id}/wait`);
    const log = await this.#api.stream('GET', `/containers/${id}/logs`, {
      query: { stdout: 1, tail: 1 },
    });
    return { status: StatusCode, lastLine: (await text(log)).trim() };
  }

  #outputOf({ status, lastLine }: ScriptResult): string {
    if (status === 0) return lastLine;
    throw new CliError(
      `cannot replace ${this.#copy.from.text}: ${lastLine || `exit status ${status}`}`,
    );
  }
}

interface ScriptResult {
  readonly status: number;
  readonly lastLine: string;
}
