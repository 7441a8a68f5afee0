const DEFAULT_KEYS = 'ctrl-p,ctrl-q';
const CONTROL = '@abcdefghijklmnopqrstuvwxyz[\\]^_';

/** The keys of a detach sequence such as `ctrl-p,ctrl-q`, which is the default. */
export function splitDetachKeys(text: string | undefined): string[] {
  return (text || DEFAULT_KEYS).split(',');
}

/** The byte of `a`, `ctrl-a` or `DEL`; undefined for an invalid key. */
export function detachKeyCode(key: string): number | undefined {
  if (key === 'DEL') return 127;
  if (key.length === 1) return key.charCodeAt(0);
  const code = key.startsWith('ctrl-') && key.length === 6 ? CONTROL.indexOf(key.slice(5)) : -1;
  return code >= 0 ? code : undefined;
}
