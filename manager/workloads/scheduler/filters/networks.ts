import { PortConfig_Protocol as Protocol } from '../../../../proto/gen/swarm/types.ts';
import { isOverlay, missingEncryption, networkName } from '../../../model/networks/networks.ts';
import { taskName } from '../../../model/tasks/task-name.ts';
import { hostPorts } from '../node-info.ts';
import { checkOf, type Filter, nodes } from './filter.ts';

/**
 * The node has an address for its load balancer on every overlay of the task, or can get one: a
 * full subnet can still take tasks to the nodes that are on it already.
 */
export const addressFilter: Filter = {
  name: 'Address',
  prepare(task, context) {
    const full = task.networks.flatMap(({ network }) =>
      network && isOverlay(network) && !context.hasFreeAddress(network.id, task) ? [network] : [],
    );
    if (full.length === 0) return undefined;
    return checkOf(({ node }) => {
      const missing = full.find(
        ({ id }) => !node.attachments.some(({ network }) => network?.id === id),
      );
      if (!missing) return undefined;
      const name = missing.spec?.annotations?.name ?? missing.id;
      return { wanted: `an address for the node on network ${name}`, had: 'all are in use' };
    });
  },
  summary: (count) => `no network address left for ${nodes(count)}`,
};

/** The kernel of the node can encrypt as the networks of the task ask for. */
export const encryptionFilter: Filter = {
  name: 'Encryption',
  prepare(task) {
    const networks = task.networks.flatMap((attachment) => attachment.network ?? []);
    // A node without a description has no means for anything.
    if (!networks.some((network) => missingEncryption(network, undefined))) return undefined;
    return checkOf(({ node }) => {
      for (const network of networks) {
        const missing = missingEncryption(network, node);
        if (!missing) continue;
        const wanted = `a kernel with ${missing} for the encrypted network ${networkName(network)}`;
        return { wanted, had: 'none' };
      }
      return undefined;
    });
  },
  summary: (count) => `no kernel that can encrypt overlay traffic on ${nodes(count)}`,
};

/** Each host port that the task publishes is free on the node. */
export const hostPortFilter: Filter = {
  name: 'HostPort',
  prepare(task) {
    const ports = hostPorts(task);
    if (ports.length === 0) return undefined;
    return checkOf((info) => {
      for (const port of ports) {
        const holder = info.portHolder(port);
        if (!holder) continue;
        const protocol = Protocol[port.protocol]?.toLowerCase();
        return {
          wanted: `host port ${port.publishedPort}/${protocol}`,
          had: `in use by task ${taskName(holder)}`,
        };
      }
      return undefined;
    });
  },
  summary: (count) => `host-mode port already in use on ${nodes(count)}`,
};
