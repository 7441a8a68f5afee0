import { conflict, errorMessage, invalid, SwarmError } from '../../../common/base/errors.ts';
import type { Network } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, type TaskStatus } from '../../../proto/gen/swarm/types.ts';
import {
  describeNetwork,
  enlargeAdvice,
  isIngress,
  networkName,
} from '../../model/networks/networks.ts';

export function poolOverlap(wanted: string, other: string, network: Network | undefined) {
  const whose = network ? ` of network ${describeNetwork(network)}` : '';
  return invalid(
    'invalid pool request: Pool overlaps with other one on this address space: ' +
      `${wanted} overlaps ${other}${whose}`,
    'Choose another subnet with --subnet (ipam.config in a Compose file), or omit the option.',
  );
}

export function noFreeSubnet(family: 4 | 6, size: number, pools: readonly string[]): SwarmError {
  return new SwarmError(
    'SWM_RESOURCE_EXHAUSTED',
    `could not find an available, non-overlapping IPv${family} address pool among the defaults to ` +
      `assign to the network: no /${size} is free in ${pools.join(', ')}`,
    {
      hint: 'Specify a subnet with --subnet (ipam.config in a Compose file), or remove unused networks.',
    },
  );
}

/** Every address of a network is held by somebody. */
export class AddressesExhausted extends SwarmError {
  readonly networkId: string;
  readonly networkName: string;

  constructor(network: Network, family: 4 | 6, subnets: readonly string[]) {
    super(
      'SWM_RESOURCE_EXHAUSTED',
      `no available IPv${family} addresses on network ${networkName(network)}: ` +
        `all of ${subnets.join(', ')} are in use`,
      {
        hint: isIngress(network)
          ? enlargeAdvice(network)
          : 'Give the network a larger subnet, or attach fewer services, tasks and nodes to it.',
      },
    );
    this.networkId = network.id;
    this.networkName = networkName(network);
  }
}

/** What the status of a task says about the error of its allocation. */
export function allocationFailure(error: unknown): Pick<TaskStatus, 'err' | 'reason' | 'subject'> {
  const err = errorMessage(error);
  return error instanceof AddressesExhausted
    ? { err, reason: TaskReason.NO_ADDRESS, subject: error.networkName }
    : { err, reason: TaskReason.OTHER };
}

export function addressTaken(address: string, network: Network, holder: string): SwarmError {
  return conflict(
    `address ${address} on network ${networkName(network)} is already in use by ${holder}`,
  );
}
