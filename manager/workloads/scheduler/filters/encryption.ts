import { missingEncryption, networkName } from '../../../model/networks/networks.ts';
import { checkOf, type Filter, nodes } from './filter.ts';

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
