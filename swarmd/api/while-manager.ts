import type { ManagerApi } from '../../manager/index.ts';
import type { SwarmNodeApi } from './node-api.ts';

/**
 * Calls `start` for each manager that the node runs, now or after a promotion. The signal aborts when
 * that manager is gone, or when the returned function is called.
 */
export function whileManager(
  node: SwarmNodeApi,
  start: (manager: ManagerApi, signal: AbortSignal) => void,
): () => void {
  let current: ManagerApi | undefined;
  let ended = new AbortController();
  const follow = (manager: ManagerApi | undefined): void => {
    if (manager === current) return;
    current = manager;
    ended.abort(new Error('this node is no longer a manager'));
    ended = new AbortController();
    if (manager) start(manager, ended.signal);
  };
  const unsubscribe = node.onState(() => follow(node.manager));
  follow(node.manager);
  return () => {
    unsubscribe();
    follow(undefined);
  };
}
