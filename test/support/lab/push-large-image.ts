import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { buildBusyboxImage, withArchive } from './busybox-image.ts';
import { pushImage } from './registry-push.ts';

const MB = 1024 * 1024;

/** Usage: push-large-image http://HOST:PORT NAME MEGABYTES. The image's data is incompressible. */
const [registry, name, megabytes] = process.argv.slice(2);
if (!registry || !name || !megabytes) throw new Error('usage: push-large-image URL NAME MEGABYTES');
const more = pack();
for (let i = 0; i < Number(megabytes); i++) more.entry({ name: `data/${i}` }, randomBytes(MB));
more.finalize();
const base = await buildBusyboxImage({ cmd: ['sh'] });
await pushImage(registry, name, 'latest', withArchive(base, await buffer(more)));
