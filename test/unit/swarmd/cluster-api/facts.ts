import type { ClusterNode } from '../../../../swarmd/node-rpc/nodes.ts';
import type {
  ContainerFacts,
  ImageFacts,
  NodeFacts,
} from '../../../../swarmd/node-rpc/server/facts.ts';

export function node(name: string, init: Partial<ClusterNode> = {}): ClusterNode {
  return {
    id: `id-${name}`,
    name,
    ip: '10.0.0.1',
    gossipPort: 7946,
    cpus: 2,
    memory: 8 << 20,
    labels: {},
    isUp: true,
    availability: 'active',
    system: { os: 'linux', engineVersion: '1' },
    ...init,
  };
}

export function facts(init: Partial<NodeFacts> = {}): NodeFacts {
  return { containers: [], images: [], volumes: [], networks: ['bridge'], system: {}, ...init };
}

export function container(name: string, init: Partial<ContainerFacts> = {}): ContainerFacts {
  const idle = { imageId: '', labels: {}, cpus: 0, memory: 0, ports: [] };
  return { id: `id-${name}`, name, status: 'running', ...idle, ...init };
}

/** `byte` makes its id; `taggedAt` has its tags. */
export function imageFacts(byte: string, taggedAt: Record<string, number>): ImageFacts {
  const id = `sha256:${byte.repeat(32)}`;
  return { id, names: Object.keys(taggedAt), taggedAt, manifest: `${id}-manifest` };
}
