import { splitOnce } from '../../base/text.ts';

/** The mount(8) options that affect only the tmpfs itself, not other mounts. */
const FLAG = /^(defaults|ro|rw|a?sync|(no)?(suid|dev|exec|atime|diratime|relatime|strictatime))$/;
const SETTING = /^(size|mode|uid|gid|nr_inodes|nr_blocks|mpol)=[^\s=,]+$/;

export const isTmpfsOption = (option: string): boolean => FLAG.test(option) || SETTING.test(option);

/** From mount(8)'s "noexec,uid=10" to the API's [["noexec"], ["uid", "10"]]. */
export function tmpfsOptionPairs(options: string): string[][] {
  return options
    .split(',')
    .filter(Boolean)
    .map((option) => splitOnce(option, '=').filter((part) => part !== undefined));
}
