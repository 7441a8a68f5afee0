import type { ControlContext } from '../admission/write.ts';
import { createWebhook, removeWebhook } from '../alerts/operations.ts';
import { runJob } from '../cron/operations.ts';
import { drainNode, rebalanceServices } from '../maintenance/operations.ts';
import { deployStack, removeStack, rollbackStack } from '../stacks/operations.ts';
import type { OperationApi, OperationName } from '../types.ts';
import {
  addCredential,
  createUser,
  removeUser,
  revokeCredential,
  updateUser,
} from '../users/operations.ts';
import {
  acquireVolumeHold,
  releaseVolumeHold,
  renewVolumeHold,
} from '../volumes/holds/operations.ts';
import { cancelVolumeMove, moveVolume } from '../volumes/moves/operations.ts';
import { adoptVolume, releaseVolume } from '../volumes/operations.ts';
import { claimRestoredVolume } from '../volumes/restored-volumes.ts';

type Handlers = {
  readonly [M in OperationName]: (
    context: ControlContext,
    ...request: Parameters<OperationApi[M]>
  ) => ReturnType<OperationApi[M]>;
};

/** The leader's handler of each `Control` RPC that is called with its request message. */
const HANDLERS: Handlers = {
  runJob,
  createWebhook,
  removeWebhook,
  drainNode,
  rebalanceServices,
  createUser,
  updateUser,
  removeUser,
  addCredential,
  revokeCredential,
  deployStack,
  rollbackStack,
  removeStack,
  releaseVolume,
  adoptVolume,
  claimRestoredVolume,
  moveVolume,
  cancelVolumeMove,
  acquireVolumeHold,
  renewVolumeHold,
  releaseVolumeHold,
};

const NAMES = Object.keys(HANDLERS) as OperationName[];

export function isOperation(name: string): name is OperationName {
  return Object.hasOwn(HANDLERS, name);
}

/** Builds every operation from one function, for the layers that only pass requests on. */
export function operationsVia(
  call: (name: OperationName, request: never) => Promise<unknown>,
): OperationApi {
  const operations: Record<string, unknown> = { ...HANDLERS };
  for (const name of NAMES) operations[name] = (request: never) => call(name, request);
  return operations as OperationApi;
}

export function leaderOperations(context: ControlContext): OperationApi {
  return operationsVia((name, request) => HANDLERS[name](context, request));
}
