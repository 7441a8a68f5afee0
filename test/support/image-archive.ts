import { endMarker, packBytes } from '../../common/formats/tar/writer.ts';
import { sha256 } from '../../worker/runtime/image/store/documents.ts';

export const layerWith = (text: string): Buffer =>
  Buffer.concat([packBytes('file', text), endMarker()]);

/** An image of one layer, in the format of `docker save`. */
export function imageArchive(
  layer: Buffer,
  { diffId = sha256(layer), path = 'layer.tar', tag = 'app:latest' } = {},
): Buffer {
  const config = {
    architecture: 'amd64',
    os: 'linux',
    rootfs: { type: 'layers', diff_ids: [diffId] },
  };
  const manifest = [{ Config: 'config.json', RepoTags: [tag], Layers: [path] }];
  return Buffer.concat([
    packBytes(path, layer),
    packBytes('config.json', JSON.stringify(config)),
    packBytes('manifest.json', JSON.stringify(manifest)),
    endMarker(),
  ]);
}
