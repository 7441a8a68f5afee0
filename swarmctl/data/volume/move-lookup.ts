import type { VolumeStatus } from '../../../common/api/data/cluster-volumes.ts';
import type { VolumeMoveObject } from '../../../common/api/data/volume-move.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';

/** The managers have no records of anonymous volumes, or of older nodes' unclaimed ones: ask the nodes. */

export function listMoves(context: Context): Promise<VolumeMoveObject[]> {
  return context.api.get('/volume-moves');
}

/** `NODE/NAME` of the only copy, or of the one that the last move made. */
export async function locateUnclaimed(context: Context, name: string): Promise<string | undefined> {
  const copies = await copiesOf(context, name);
  if (copies.length < 2) return copies[0];
  const moved = `${(await lastMoveOf(context, name))?.To.Name}/${name}`;
  if (copies.includes(moved)) return moved;
  throw new CliError(`volume ${name} is on ${copies.length} nodes: specify ${copies.join(' or ')}`);
}

/** Whether the last move took `NODE/NAME` to `to`, where it still is. */
export async function hasMovedUnclaimed(
  context: Context,
  reference: string,
  to: string,
): Promise<boolean> {
  const slash = reference.lastIndexOf('/');
  const [from, name] = [reference.slice(0, slash), reference.slice(slash + 1)];
  const last = await lastMoveOf(context, name);
  if (!last || last.Slots.length > 0 || !isNode(last.From, from) || !isNode(last.To, to))
    return false;
  return (await copiesOf(context, name)).includes(`${last.To.Name}/${name}`);
}

export function isNode({ ID, Name }: VolumeMoveObject['To'], reference: string): boolean {
  return reference === ID || reference === Name;
}

async function lastMoveOf(context: Context, name: string): Promise<VolumeMoveObject | undefined> {
  const moves = await listMoves(context);
  return moves.findLast(({ Phase, Volumes }) => Phase === 'completed' && Volumes.includes(name));
}

async function copiesOf(context: Context, name: string): Promise<string[]> {
  const cluster = await context.api.ofCluster();
  const { Volumes } = await cluster.get<{
    Volumes: { Name: string; Status?: VolumeStatus }[] | null;
  }>('/volumes');
  return (Volumes ?? [])
    .filter(({ Status }) => Status?.State !== 'stale')
    .map(({ Name }) => Name)
    .filter((copy) => copy.endsWith(`/${name}`));
}
