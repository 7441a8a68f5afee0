import type { Meta } from '../../proto/gen/swarm/types.ts';

interface Stored {
  readonly meta?: Meta | undefined;
}

export function createdAt(object: Stored | undefined): number {
  return object?.meta?.createdAt?.getTime() ?? 0;
}

/** Oldest first, by last write: unlike timestamps, versions compare across leaders and nodes. */
export function byLastWrite(a: Stored, b: Stored): number {
  return (a.meta?.version?.index ?? 0) - (b.meta?.version?.index ?? 0);
}
