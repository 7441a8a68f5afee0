import { buildDebianImage, type DebianImage } from './debian-images.ts';
import { pushImage } from './registry-push.ts';

/** Usage: push-debian-image http://HOST:PORT NAME */
const [registry, name] = process.argv.slice(2);
if (!registry || !name) throw new Error('usage: push-debian-image URL NAME');
await pushImage(registry, name, 'latest', await buildDebianImage(name as DebianImage));
