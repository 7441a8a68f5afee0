import { SwarmError } from '../../common/errors.ts';
import { stackOf } from '../store/index-keys.ts';
import type { FileKind, ObjectTypes, ReadTx } from '../store/types.ts';
import { findByName } from './specs.ts';

/** The stack's object of that name. Throws SWM_CONFLICT if an object outside the stack has the name. */
export function findOwned<K extends FileKind | 'service' | 'network'>(
  tx: ReadTx,
  stack: string,
  kind: K,
  name: string,
): ObjectTypes[K] | undefined {
  const object = findByName(tx, kind, name);
  const owner = object && stackOf(kind, object);
  if (!object || owner === stack) return object;
  const whose = owner ? `belongs to stack ${owner}` : 'is not part of any stack';
  throw new SwarmError('SWM_CONFLICT', `${kind} ${name} already exists and ${whose}`, {
    hint: `Remove it, or ${kind === 'service' ? 'use another name' : 'declare it as external'}.`,
  });
}
