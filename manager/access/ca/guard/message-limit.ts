import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';
import { SwarmError } from '../../../../common/base/errors.ts';

/** What a call of grpc-js 1.14 has, which has one limit for all methods and callers in its API. */
interface Receiver {
  maxReceiveMessageSize?: unknown;
  decoder?: { maxReadMessageLength?: unknown };
}

/**
 * Has a call end with RESOURCE_EXHAUSTED when a message announces itself as larger than `bytes`, before
 * any of it is kept. To be called before the call is started. Throws SWM_INTERNAL with a version of
 * grpc-js that is built otherwise.
 */
export function limitMessages(call: ServerInterceptingCallInterface, bytes: number): void {
  const receiver = call as Receiver;
  const { decoder } = receiver;
  if (!decoder || !isNumber(decoder.maxReadMessageLength, receiver.maxReceiveMessageSize)) {
    throw new SwarmError('SWM_INTERNAL', 'this version of grpc-js cannot limit messages by caller');
  }
  decoder.maxReadMessageLength = bytes;
  // After it is decompressed.
  receiver.maxReceiveMessageSize = bytes;
}

function isNumber(...values: readonly unknown[]): boolean {
  return values.every((value) => typeof value === 'number');
}
