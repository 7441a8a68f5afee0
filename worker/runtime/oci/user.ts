import { SwarmError } from '../../../common/base/errors.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { OciUser } from './types.ts';

/** The text of /etc/passwd and /etc/group, '' for one that is missing. */
export interface AccountFiles {
  readonly passwd: string;
  readonly group: string;
}

/**
 * Resolves `user[:group]` (names or numbers) by the container's own files. `extraGroups` are those of
 * --group-add. Throws SWM_INVALID_ARGUMENT for names that are not there.
 */
export function resolveUser(
  user: string,
  extraGroups: readonly string[],
  files: AccountFiles,
): OciUser {
  const groups = parseGroups(files.group);
  // The first line of a name wins.
  const gids = new Map(groups.toReversed().map(({ name, gid }) => [name, gid]));
  const [userPart = '', groupPart] = (user || '0').split(':');
  const entry = findUser(userPart || '0', parseUsers(files.passwd));
  const gid = groupPart ? findGroup(groupPart, gids) : entry.gid;
  const member = groups.filter(
    ({ members }) => entry.name && `,${members},`.includes(`,${entry.name},`),
  );
  // A group given with the user replaces the user's own groups.
  const own = groupPart ? [] : member.map((group) => group.gid);
  const more = extraGroups.map((name) => findGroup(name, gids));
  // The user's own group among them: else "deny" permissions for it could be got around.
  return { uid: entry.uid, gid, additionalGids: [...new Set([gid, ...own, ...more])] };
}

interface User {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

interface Group {
  readonly name: string;
  readonly gid: number;
  /** Separated by commas. */
  readonly members: string;
}

function findUser(wanted: string, users: readonly User[]): User {
  const byName = users.find(({ name }) => name === wanted);
  if (byName) return byName;
  const uid = parseId(wanted);
  if (uid === undefined) {
    const message = `unable to find user ${wanted}: no matching entries in passwd file`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message);
  }
  return users.find((one) => one.uid === uid) ?? { name: '', uid, gid: 0 };
}

function findGroup(wanted: string, gids: ReadonlyMap<string, number>): number {
  const gid = gids.get(wanted) ?? parseId(wanted);
  if (gid !== undefined) return gid;
  const message = `unable to find group ${wanted}: no matching entries in group file`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message);
}

function parseId(text: string): number | undefined {
  return /^\d{1,10}$/.test(text) && Number(text) < 2 ** 32 ? Number(text) : undefined;
}

function parseUsers(passwd: string): User[] {
  return lines('/etc/passwd', passwd).flatMap(([name = '', , uid, gid]) =>
    uid === undefined ? [] : [{ name, uid: Number(uid), gid: Number(gid) }],
  );
}

function parseGroups(group: string): Group[] {
  return lines('/etc/group', group).flatMap(([name = '', , gid, members]) =>
    gid === undefined ? [] : [{ name, gid: Number(gid), members: members ?? '' }],
  );
}

/** The first four fields of each line. */
function lines(path: string, text: string): string[][] {
  const { accountLines } = ENGINE_LIMITS;
  const all = text.trimEnd().split('\n', accountLines.max + 1);
  checkLimit(accountLines, path, all.length);
  return all.map((line) => line.trim().split(':', 4));
}
