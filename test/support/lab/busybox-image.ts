import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { gunzipSync, gzipSync } from 'node:zlib';
import { type Pack, pack } from 'tar-stream';
import { BUSYBOX } from '../tools.ts';

/** The two blocks of zeros that end a tar archive. */
const TAR_END_BYTES = 1024;
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** An OCI image with one layer, ready to be pushed or packed. */
export interface BuiltImage {
  readonly layer: Buffer; // tar.gz
  readonly diffId: string; // sha256:<hex> of the tar
  readonly config: Buffer; // JSON
}

export interface ImageRecipe {
  /** Path in the image to its text; names ending in `.cgi` and `.sh` are executable. */
  readonly files?: Readonly<Record<string, string>>;
  readonly entrypoint?: readonly string[];
  readonly cmd: readonly string[];
  readonly stopSignal?: string;
  /** A directory to append to `PATH`. */
  readonly path?: string;
  readonly env?: readonly string[];
  readonly exposedPorts?: readonly string[];
  readonly volumes?: readonly string[];
  readonly user?: string;
  readonly workingDir?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

/** A small Linux made of this machine's static busybox, with the recipe's files on top. */
export async function buildBusyboxImage(recipe: ImageRecipe): Promise<BuiltImage> {
  const tar = await rootFilesystem(recipe.files ?? {});
  const diffId = digestOf(tar);
  return { layer: gzipSync(tar, { level: 1 }), diffId, config: imageConfig(recipe, diffId) };
}

/** The image with the entries of a tar archive added to its layer, which is left uncompressed. */
export function withArchive(image: BuiltImage, archive: Buffer): BuiltImage {
  const tar = Buffer.concat([gunzipSync(image.layer).subarray(0, -TAR_END_BYTES), archive]);
  const diffId = digestOf(tar);
  const config = Buffer.from(image.config.toString('utf8').replace(image.diffId, diffId));
  return { layer: gzipSync(tar, { level: 0 }), diffId, config };
}

export function digestOf(data: Buffer): string {
  return `sha256:${createHash('sha256').update(data).digest('hex')}`;
}

async function rootFilesystem(files: Readonly<Record<string, string>>): Promise<Buffer> {
  const tar = pack();
  for (const dir of [
    'bin',
    'dev',
    'etc',
    'home',
    'proc',
    'root',
    'sys',
    'tmp',
    'usr',
    'var',
    'www',
    'www/cgi-bin',
  ]) {
    tar.entry({ name: `${dir}/`, type: 'directory', mode: dir === 'tmp' ? 0o1777 : 0o755 });
  }
  const binary = await readFile(BUSYBOX);
  tar.entry({ name: 'bin/busybox', mode: 0o755 }, binary);
  for (const applet of await applets()) {
    tar.entry({ name: `bin/${applet}`, type: 'symlink', linkname: 'busybox' });
  }
  const text: Record<string, string> = {
    'etc/passwd': 'root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n',
    'etc/group': 'root:x:0:\nnogroup:x:65534:\n',
    ...files,
  };
  for (const [name, content] of Object.entries(text)) {
    tar.entry({ name, mode: /\.(cgi|sh)$/.test(name) ? 0o755 : 0o644 }, content);
  }
  return collect(tar);
}

async function applets(): Promise<string[]> {
  const { stdout } = await promisify(execFile)(BUSYBOX, ['--list']);
  return stdout.split('\n').filter((name) => name !== '' && name !== 'busybox');
}

async function collect(tar: Pack): Promise<Buffer> {
  tar.finalize();
  const chunks: Buffer[] = [];
  for await (const chunk of tar) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

function imageConfig(recipe: ImageRecipe, diffId: string): Buffer {
  return Buffer.from(
    JSON.stringify({
      architecture: process.arch === 'arm64' ? 'arm64' : 'amd64',
      os: 'linux',
      created: '2026-01-01T00:00:00Z',
      config: {
        Entrypoint: recipe.entrypoint,
        Cmd: recipe.cmd,
        StopSignal: recipe.stopSignal,
        Env: [`PATH=${recipe.path ? `${PATH}:${recipe.path}` : PATH}`, ...(recipe.env ?? [])],
        Labels: recipe.labels ?? {},
        ExposedPorts: setOf(recipe.exposedPorts),
        Volumes: setOf(recipe.volumes),
        User: recipe.user,
        WorkingDir: recipe.workingDir,
      },
      rootfs: { type: 'layers', diff_ids: [diffId] },
      history: [{ created: '2026-01-01T00:00:00Z', created_by: 'busybox-static' }],
    }),
  );
}

/** An image's config writes a set as an object with empty values. */
function setOf(keys: readonly string[] | undefined): Record<string, object> | undefined {
  return keys && Object.fromEntries(keys.map((key) => [key, {}]));
}
