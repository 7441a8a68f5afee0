import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomic } from '../../common/system/storage/atomic-file.ts';
import { decodeRecord, encodeRecord } from '../../common/system/storage/checksum.ts';
import { SessionMessage } from '../../proto/gen/swarm/dispatcher.ts';
import type { SessionState } from '../../worker/index.ts';
import { swarmDir } from './node-files.ts';

const NAME = 'members';

/** Who is in the swarm, and the public keys of grants. Nothing of it is secret. */
export type Members = Pick<SessionState, 'gossipPeers' | 'grantKeys'>;

/**
 * What the managers said last of the other nodes. With it a daemon that starts while no manager answers
 * gossips all the same, so that its containers find those of the others.
 */
export class KnownMembers {
  readonly #path: string;
  #stored: Buffer | undefined;

  constructor(init: { readonly stateDir: string }) {
    this.#path = join(swarmDir(init.stateDir), NAME);
  }

  /** Undefined when the file is missing or damaged: then the managers are waited for. */
  async load(): Promise<Members | undefined> {
    const stored = await readFile(this.#path).catch(() => undefined);
    const data = stored && decodeRecord(NAME, stored);
    return data && SessionMessage.decode(data);
  }

  /** They come with every session; the file is only written when they are news. */
  async save({ gossipPeers, grantKeys }: Members): Promise<void> {
    // A manager may do anything on this node: nobody is to, for having been one once.
    const peers = gossipPeers.map((peer) => ({ ...peer, isManager: false }));
    const keys = grantKeys.map((key) => Buffer.from(key));
    const message = SessionMessage.fromPartial({ gossipPeers: peers, grantKeys: keys });
    const record = encodeRecord(NAME, SessionMessage.encode(message).finish());
    if (this.#stored?.equals(record)) return;
    await writeFileAtomic(this.#path, record);
    this.#stored = record;
  }
}
