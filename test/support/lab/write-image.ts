import { pipeline } from 'node:stream/promises';
import { pack } from 'tar-stream';
import { splitReference } from '../../../common/docker/images/reference.ts';
import { type BuiltImage, buildBusyboxImage } from './busybox-image.ts';
import { buildDebianImage, DEBIAN_IMAGES, isDebianImage } from './debian-images.ts';

/** Usage: write-image NAME[:TAG]... Writes stand-ins for public images to stdout, for `swarmctl load`. */
const tar = pack();
const manifest = [];
for (const [i, reference] of process.argv.slice(2).entries()) {
  const { name, tag = 'latest' } = splitReference(reference);
  const { config, layer } = await build(name);
  tar.entry({ name: `${i}.json` }, config);
  tar.entry({ name: `${i}.tar.gz` }, layer);
  manifest.push({ Config: `${i}.json`, RepoTags: [`${name}:${tag}`], Layers: [`${i}.tar.gz`] });
}
tar.entry({ name: 'manifest.json' }, JSON.stringify(manifest));
tar.finalize();
await pipeline(tar as AsyncIterable<Buffer>, process.stdout);

function build(name: string): Promise<BuiltImage> {
  if (isDebianImage(name)) return buildDebianImage(name);
  if (name === 'busybox') return buildBusyboxImage({ cmd: ['sh'] });
  console.error(`the lab has no stand-in for ${name}; it has busybox, ${DEBIAN_IMAGES.join(', ')}`);
  return process.exit(1);
}
