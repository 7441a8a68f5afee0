import { buffer } from 'node:stream/consumers';
import { TarReader } from '../../common/formats/tar/reader.ts';
import { endMarker, packBytes } from '../../common/formats/tar/writer.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { TlsIdentity } from '../../common/net/tls-files.ts';
import { CliError } from '../base/cli-error.ts';
import { parseJsonObject } from '../options/json.ts';
import { contextHost, PEM_FILES, type StoredContext } from './store.ts';

const META = 'meta.json';
const pemPath = (file: string): string => `tls/docker/${file}.pem`;

/** The tar archive of `docker context export`. */
export function packContext(context: StoredContext, tls: TlsIdentity): Buffer[] {
  return [
    packBytes(META, JSON.stringify(context)),
    ...PEM_FILES.map((file) => packBytes(pemPath(file), tls[file], { mode: 0o600 })),
    endMarker(),
  ];
}

export async function unpackContext(
  input: AsyncIterable<Uint8Array>,
): Promise<{ context: StoredContext; tls: Partial<TlsIdentity> }> {
  const files = new Map<string, string>();
  for await (const { entry, content, end } of new TarReader(input, { isLenient: true }).members()) {
    checkLimit(CONFIG_FILE_LIMITS.contextArchive, 'the archive', end);
    files.set(entry.path, (await buffer(content)).toString());
  }
  const context = parseJsonObject<StoredContext>(files.get(META) ?? '{}', META);
  if (!contextHost(context)) {
    throw new CliError(
      'the archive contains no context: use a file from "swarmctl user create --output" or "docker context export"',
    );
  }
  const tls = Object.fromEntries(PEM_FILES.map((file) => [file, files.get(pemPath(file))]));
  return { context, tls };
}
