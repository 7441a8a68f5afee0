import type { MethodDefinition } from '@grpc/grpc-js';

function method(name: string, isStream: boolean): MethodDefinition<string, string> {
  const serialize = (text: string): Buffer => Buffer.from(text);
  return {
    path: `/test.Echo/${name}`,
    requestStream: isStream,
    responseStream: isStream,
    requestSerialize: serialize,
    responseSerialize: serialize,
    requestDeserialize: String,
    responseDeserialize: String,
  };
}

export const ECHO_SERVICE = { chat: method('Chat', true), refuse: method('Refuse', false) };
