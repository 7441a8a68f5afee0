// The stack that owns an object of a response. The store decides, never the object's labels.
import { owningStack, owningStackOfTask } from '../../../../manager/index.ts';
import { taskOfContainer } from '../container-task.ts';
import type { Reader } from './table.ts';

type StackOf = (object: { ID?: string | undefined }, reader: Reader) => string | undefined;

interface InspectedContainer {
  readonly Name: string;
  readonly Config?: { readonly Labels?: Readonly<Record<string, string>> | null };
}

export function stackOfStored(kind: 'service' | 'secret' | 'config'): StackOf {
  return ({ ID = '' }, { view }) =>
    view((tx) => {
      const object = tx.get(kind, ID);
      return object && owningStack(kind, object);
    });
}

export const stackOfTask: StackOf = ({ ID = '' }, { view }) =>
  view((tx) => {
    const task = tx.get('task', ID);
    return task && owningStackOfTask(tx, task);
  });

export function stackOfContainer(
  { Name, Config }: InspectedContainer,
  { view }: Reader,
): Reader['stack'] {
  const identity = { name: Name.slice(Name.lastIndexOf('/') + 1), labels: Config?.Labels ?? {} };
  const task = view((tx) => taskOfContainer(tx, identity));
  return task ? view((tx) => owningStackOfTask(tx, task)) : null;
}
