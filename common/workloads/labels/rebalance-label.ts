import { abbreviate } from '../../base/abbreviate.ts';
import { invalid } from '../../base/errors.ts';

/** A service label: `auto` rebalances the service when a node joins or returns. */
export const REBALANCE_LABEL = 'swarm.rebalance';

const VALUE_SHOWN = 40;

type Labels = Readonly<Record<string, string>> | undefined;

export function rebalancesAutomatically(labels: Labels): boolean {
  return labels?.[REBALANCE_LABEL] === 'auto';
}

/** Throws SWM_INVALID_ARGUMENT for a value that would have no effect. */
export function checkRebalanceLabel(value: string | undefined, isReplicated: boolean): void {
  if (value === undefined || value === 'manual' || (value === 'auto' && isReplicated)) return;
  const problem =
    value === 'auto' ? 'auto requires a replicated service' : 'expected auto or manual';
  const label = `${REBALANCE_LABEL}=${JSON.stringify(abbreviate(value, VALUE_SHOWN))}`;
  throw invalid(`invalid label ${label}: ${problem}`);
}
