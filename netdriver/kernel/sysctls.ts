import { readFileSync, writeFileSync } from 'node:fs';
import { ignoringErrors } from '../../common/base/system-errors.ts';
import { KernelError } from './types.ts';

/** Of the namespace that this thread is in. Nothing happens when there is none of that name. */
export function writeSysctl(key: string, value: string): void {
  ignoringErrors(['ENOENT'], () => writeFileSync(pathOf(key), value));
}

/** Undefined when there is none of that name. */
export function readSysctl(key: string): string | undefined {
  return ignoringErrors(['ENOENT'], () => readFileSync(pathOf(key), 'utf8').trim());
}

/** As sysctl(8): the first separator tells which of dots and slashes separate. */
function pathOf(key: string): string {
  const dotted = /^[^/]*\./.test(key);
  const path = dotted ? key.replaceAll('.', '/') : key;
  if (path.split('/').includes('..')) throw new KernelError('EINVAL', `${key} is not a sysctl`);
  return `/proc/sys/${path}`;
}
