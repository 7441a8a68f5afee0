// Bind sources that are Unix sockets. A missing one can be recognized only by its name.

const SOCKET_PATH = /(\.sock(et)?|\/system_bus_socket|\/\.s\.PGSQL\.\d+|^\/dev\/log)$/;

export function isSocketPath(path: string): boolean {
  return SOCKET_PATH.test(path);
}

export function missingSocketAdvice(source: string): string {
  return source.endsWith('/docker.sock')
    ? 'this node has no Docker socket; mount /run/swarm/swarmd.sock instead, or replace the mount of a service with --api-socket (x-swarm.api_socket in a stack)'
    : 'start the server of this socket on the node, or create the path if it is meant to be a directory';
}
