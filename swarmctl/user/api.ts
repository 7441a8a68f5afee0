import type { UserObject } from '../../common/docker/api-users.ts';
import type { Context } from '../context.ts';

export function userPath(name: string): string {
  return `/users/${encodeURIComponent(name)}`;
}

export function fetchUser({ api }: Context, name: string): Promise<UserObject> {
  return api.get(userPath(name));
}
