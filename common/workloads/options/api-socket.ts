// The service option `api-socket`: an Engine API socket with a role, in each task of a service.
import { type Caller, ROLES, type Role } from '../../api/access/roles.ts';
import { invalid } from '../../base/errors.ts';
import { expected, oneOf } from './values.ts';

/** Where Docker clients look for the API. In a task, it is a symlink into `API_SOCKET_DIR`. */
export const DOCKER_SOCKET = '/var/run/docker.sock';
/** A directory is mounted because a mounted socket file goes stale when the daemon restarts. */
export const API_SOCKET_DIR = '/run/swarm-api';
/** A mount at one of these can hide the symlink. */
export const DOCKER_SOCKET_PARENTS: readonly string[] = ['/run', '/var', '/var/run'];

const STACK_NAME = /^[a-zA-Z0-9][\w.-]*$/;

/** Parses `ROLE[:STACK,…]`. Throws SWM_INVALID_ARGUMENT. */
export function parseApiSocket(text: string): Pick<Caller, 'Role' | 'Stacks'> {
  const [name = '', ...rest] = text.split(':');
  const Role = oneOf(ROLES, name) as Role;
  if (rest.length === 0) return { Role };
  if (Role === 'viewer' || Role === 'admin') {
    throw invalid(
      `the role ${Role} cannot be limited to stacks`,
      'Only operator and deployer can.',
    );
  }
  const Stacks = rest.join(':').split(',');
  const bad = Stacks.find((stack) => !STACK_NAME.test(stack));
  if (bad !== undefined) throw expected('a stack name', bad);
  return { Role, Stacks };
}
