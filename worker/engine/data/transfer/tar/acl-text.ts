const VERSION = 2;
const NO_ID = 0xffffffff;
/** The kernel's tags: of the entry without a qualifier, and of those with one. */
const TAGS: Readonly<Record<string, readonly number[]>> = {
  user: [0x01, 0x02],
  group: [0x04, 0x08],
  mask: [0x10],
  other: [0x20],
};
const ENTRY = /^(user|group|mask|other):([^:]*):([r-])([w-])([x-])(?::(\d+))?\s*(?:#.*)?$/;

/**
 * Converts an ACL as `tar --acls` stores it to the value of its extended attribute. Undefined if it is
 * malformed or names an account, whose ID only the archive's host knows.
 */
export function aclFromText(text: string): string | undefined {
  const entries: { tag: number; permissions: number; id: number }[] = [];
  for (const line of text.split(/[\n,]/).filter(Boolean)) {
    const [, kind = '', qualifier = '', r, w, x, id = qualifier] = ENTRY.exec(line) ?? [];
    const tag = TAGS[kind]?.[qualifier ? 1 : 0];
    if (!tag || !/^\d*$/.test(id) || Number(id) >= NO_ID) return undefined;
    const permissions = (r === 'r' ? 4 : 0) | (w === 'w' ? 2 : 0) | (x === 'x' ? 1 : 0);
    entries.push({ tag, permissions, id: qualifier ? Number(id) : NO_ID });
  }
  entries.sort((a, b) => a.tag - b.tag || a.id - b.id);
  const value = Buffer.alloc(4 + 8 * entries.length);
  value.writeUInt32LE(VERSION);
  for (const [i, { tag, permissions, id }] of entries.entries()) {
    value.writeUInt16LE(tag, 4 + 8 * i);
    value.writeUInt16LE(permissions, 6 + 8 * i);
    value.writeUInt32LE(id, 8 + 8 * i);
  }
  return value.toString('latin1');
}
