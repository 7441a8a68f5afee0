import type { UserObject } from '../../../common/api/access/users.ts';
import type { Context } from '../../output/context.ts';

export function userPath(name: string): string {
  return `/users/${encodeURIComponent(name)}`;
}

export function fetchUser({ api }: Context, name: string): Promise<UserObject> {
  return api.get(userPath(name));
}
