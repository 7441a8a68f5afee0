// The VIPs of pruned services. nginx resolves a name once, so a rollback must bring its address back too.

import { STACK_COMMAND_LIMITS } from '../../../common/limits/stack-commands.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { holderOf } from './addresses.ts';
import { readPosition, writePosition } from './position.ts';

type FormerVip = readonly [service: string, cidr: string];

/** It reserves nothing: serial allocation already reuses an address as late as possible. */
export function rememberVips(tx: WriteTx, { endpoint, spec }: Service): void {
  for (const { networkId, addr } of endpoint?.virtualIps ?? []) {
    const others = formerVips(tx, networkId).filter(([name]) => name !== nameOf(spec));
    const latest = [[nameOf(spec), addr], ...others].slice(0, STACK_COMMAND_LIMITS.formerVips.max);
    writePosition(tx, scopeOf(networkId), JSON.stringify(latest));
  }
}

/** The VIP of the last service of this name, if it is still free. */
export function formerVip(tx: ReadTx, { spec }: Service, networkId: string): string | undefined {
  const [, cidr] = formerVips(tx, networkId).find(([name]) => name === nameOf(spec)) ?? [];
  return cidr && !holderOf(tx, networkId, cidr.split('/')[0] as string) ? cidr : undefined;
}

function formerVips(tx: ReadTx, networkId: string): FormerVip[] {
  return JSON.parse(readPosition(tx, scopeOf(networkId)) ?? '[]');
}

/** Beside the network's positions, so that every release removes it with the network. */
function scopeOf(networkId: string): string {
  return `${networkId}/former-vips`;
}
