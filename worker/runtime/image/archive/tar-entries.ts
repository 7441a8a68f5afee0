import { type TarMember, TarReader } from '../../../../common/formats/tar/reader.ts';
import { decompressed } from '../store/compression.ts';

/** The members of a tar from a Docker client, which may be compressed. Throws SWM_INVALID_ARGUMENT. */
export async function* tarEntries(tar: AsyncIterable<Uint8Array>): AsyncGenerator<TarMember> {
  yield* new TarReader(await decompressed(tar), { isLenient: true }).members();
}
