// What every page reads: the swarm's state and the caller.
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { type Caller, isAllowed, type Right } from '../../common/api/access/roles.ts';
import type { Swarm } from '../state/swarm.ts';

/** `swarm` is mutable; a new context value after each change makes its readers render. */
export const PageContext = createContext<{ swarm: Swarm; caller: Caller } | undefined>(undefined);

export function useSwarm(): Swarm {
  return useContext(PageContext)!.swarm;
}

export function useCaller(): Caller {
  return useContext(PageContext)!.caller;
}

/** Decides only what is offered; the API enforces the same rule. */
export function useAllowed(right: Right, stack?: string): boolean {
  return isAllowed(useCaller(), right, stack);
}

export function useMayCreate(): boolean {
  return useAllowed('deploy', useCaller().Stacks?.[0]);
}
