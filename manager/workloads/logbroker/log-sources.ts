import { forbidden } from '../../../common/base/errors.ts';
import { selectsTask } from '../../../common/docker/logs/log-selector.ts';
import type { LogMessage, PublishLogsMessage } from '../../../proto/gen/swarm/logs.ts';
import type { Store } from '../../store/types.ts';
import { selects } from './selection.ts';
import type { Subscription } from './subscription.ts';

export interface LogSourcesInit {
  readonly nodeId: string;
  readonly subscription: Pick<Subscription, 'concerns' | 'request' | 'selector'>;
}

/** Whose logs a node may publish for a subscription: its own tasks', as far as they were asked for. */
export class LogSources {
  readonly #store: Pick<Store, 'view'>;
  readonly #init: LogSourcesInit;
  /** Tasks that were looked up, and their services: they may be gone before their last lines. */
  readonly #known = new Map<string, string>();

  constructor(store: Pick<Store, 'view'>, init: LogSourcesInit) {
    this.#store = store;
    this.#init = init;
  }

  /**
   * The lines that may be passed on. For a task that is gone from the store, only its node
   * can say what it was. Throws SWM_PERMISSION_DENIED when a line is not the node's to publish.
   */
  own({ messages }: PublishLogsMessage): readonly LogMessage[] {
    const { nodeId, subscription } = this.#init;
    if (!subscription.concerns(nodeId)) throw forbidden(`node ${nodeId} was not asked for logs`);
    return messages.filter((message) => this.#isKnown(message));
  }

  #isKnown({ context, origin }: LogMessage): boolean {
    if (!context) return false;
    const { nodeId: owner, taskId, serviceId } = context;
    const { nodeId, subscription } = this.#init;
    if (owner !== nodeId) throw forbidden(`node ${nodeId} published logs of node ${owner}`);
    const known = this.#known.get(taskId);
    if (known !== undefined && known === serviceId) return true;
    const task = this.#store.view((tx) => tx.get('task', taskId));
    if (!task) {
      if (!origin || subscription.request.options?.storedTasksOnly) return false;
      return selectsTask(subscription.selector, { ...origin, ...context });
    }
    const isOwn = task.nodeId === nodeId && task.serviceId === serviceId;
    if (!isOwn || !selects(subscription.selector, task)) {
      throw forbidden(`node ${nodeId} may not publish the logs of task ${taskId}`);
    }
    this.#known.set(taskId, serviceId);
    return true;
  }
}
