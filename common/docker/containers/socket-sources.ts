// Bind sources that are Unix sockets. A missing one can be recognized only by its name.

const SOCKET_PATH = /(\.sock(et)?|\/system_bus_socket|\/\.s\.PGSQL\.\d+|^\/dev\/log)$/;
const DOCKER_ADVICE =
  'Mount /run/swarm/swarmd.sock instead of docker.sock, or replace the mount of a service with --api-socket (x-swarm.api_socket in a stack).';
const SERVER_ADVICE = 'Start the server of this socket on the node, or correct the mount.';

export function isSocketPath(path: string): boolean {
  return SOCKET_PATH.test(path);
}

export function missingSocketAdvice(source: string): string {
  return source.endsWith('/docker.sock') ? DOCKER_ADVICE : SERVER_ADVICE;
}

/** Undefined unless a task's error is about a missing socket. */
export function socketAdviceIn(error: string): string | undefined {
  return [DOCKER_ADVICE, SERVER_ADVICE].find((advice) => error.endsWith(advice));
}
