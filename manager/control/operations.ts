import type { OperationApi, OperationName } from '../types.ts';
import { adoptVolume, releaseVolume } from './claims.ts';
import type { ControlContext } from './control-context.ts';
import { runJob } from './jobs.ts';
import { claimRestoredVolume } from './restored-volumes.ts';
import { deployStack, removeStack, rollbackStack } from './stacks.ts';
import { drainNode, rebalanceServices } from './task-moves.ts';
import { addCredential, createUser, removeUser, revokeCredential, updateUser } from './users.ts';
import { acquireVolumeHold, releaseVolumeHold, renewVolumeHold } from './volume-holds.ts';
import { cancelVolumeMove, moveVolume } from './volume-moves.ts';
import { createWebhook, removeWebhook } from './webhooks.ts';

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
