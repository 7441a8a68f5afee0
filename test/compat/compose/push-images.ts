/** Usage: push-images.ts http://HOST:PORT. Pushes the probe's two images. */
import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { buildBusyboxImage, withArchive } from '../../support/lab/busybox-image.ts';
import { pushImage } from '../../support/lab/registry-push.ts';
import { APP_DIRECTORY } from './project.ts';

const [registry] = process.argv.slice(2);
if (!registry) throw new Error('usage: push-images.ts http://HOST:PORT');

const base = await buildBusyboxImage({
  entrypoint: ['/probe.sh'],
  cmd: ['from', 'the image'],
  env: ['FROM_IMAGE=1'],
  files: {
    'probe.sh': readFileSync(new URL('probe.sh', import.meta.url), 'utf8'),
    'www/cgi-bin/index.cgi': '#!/bin/sh\nprintf "\\r\\n\\r\\nprobe $PROBE $REMOTE_ADDR\\n"\n',
    'etc/passwd': 'root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n',
    'etc/group': 'root:x:0:\napp:x:1000:\nmedia:x:44:app\n',
  },
});
const owned = pack();
const name = APP_DIRECTORY.slice(1);
owned.entry({ name: 'var/lib/', type: 'directory', mode: 0o755 });
owned.entry({ name: `${name}/`, type: 'directory', mode: 0o750, uid: 1000, gid: 1000 });
owned.entry({ name: `${name}/from-image`, mode: 0o640, uid: 1000, gid: 1000 }, 'seed\n');
owned.finalize();
const plain = withArchive(base, await buffer(owned));
await pushImage(registry, 'probe', 'latest', plain);

const document = JSON.parse(`${plain.config}`) as { config: object };
document.config = {
  ...document.config,
  User: 'app',
  WorkingDir: APP_DIRECTORY,
  Volumes: { [APP_DIRECTORY]: {} },
  ExposedPorts: { '8000/tcp': {} },
  StopSignal: 'SIGINT',
};
const config = Buffer.from(JSON.stringify(document));
await pushImage(registry, 'probe-app', 'latest', { ...plain, config });
