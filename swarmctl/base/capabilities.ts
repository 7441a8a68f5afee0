import { bytesOf, CAPABILITY_XATTR, type Entry } from '../../common/formats/tar/entry.ts';

/** The size of the kernel's largest format, revision 3. */
const CAPABILITY_BYTES = 24;

/** File capabilities, best effort: setting one requires CAP_SETFCAP and a filesystem with xattrs. */
export interface Capabilities {
  read(path: string): Entry['xattrs'];
  /** Ignores other attributes, and does not follow a symlink. */
  write(path: string, xattrs: Entry['xattrs']): void;
}

/** Node.js has no API for xattrs. Undefined on systems other than Linux. */
export async function loadCapabilities(): Promise<Capabilities | undefined> {
  if (process.platform !== 'linux') return undefined;
  const libc = (await import('koffi')).default.load(null as unknown as string);
  const get = libc.func('long getxattr(void *path, const char *name, void *value, size_t)');
  const set = libc.func('int lsetxattr(void *path, const char *name, void *value, size_t, int)');
  return {
    read(path) {
      const value = Buffer.alloc(CAPABILITY_BYTES);
      const size = Number(get(bytesOf(`${path}\0`), CAPABILITY_XATTR, value, value.length));
      return size > 0 ? [[CAPABILITY_XATTR, value.toString('latin1', 0, size)]] : [];
    },
    write(path, xattrs) {
      const value = new Map(xattrs).get(CAPABILITY_XATTR);
      if (value) set(bytesOf(`${path}\0`), CAPABILITY_XATTR, bytesOf(value), value.length, 0);
    },
  };
}
