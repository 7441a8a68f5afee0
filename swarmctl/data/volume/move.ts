import type { Command } from 'commander';
import type { VolumeStatus } from '../../../common/api/data/cluster-volumes.ts';
import { hasMoveEnded, type VolumeMoveObject } from '../../../common/api/data/volume-move.ts';
import { CliError } from '../../base/cli-error.ts';
import { isNotFound } from '../../client/client.ts';
import { type Context, print } from '../../output/context.ts';
import { ago } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { moveStatus } from '../../output/move-progress.ts';
import { watchSite } from '../../service/site.ts';
import { follow, type OperationKind } from '../follow/operations.ts';
import { slotsNamed, waitSilently } from '../follow/slots.ts';

interface MoveFlags {
  readonly to?: string;
  readonly cancel?: boolean;
  readonly detach?: boolean;
  readonly quiet?: boolean;
}

const COLUMNS: readonly Column<VolumeMoveObject>[] = [
  { key: 'ID', header: 'ID', value: ({ ID }) => ID, cell: ({ ID }) => ID.slice(0, 12) },
  { key: 'Volumes', header: 'VOLUMES', value: ({ Volumes }) => Volumes.join(',') },
  { key: 'From', header: 'FROM', value: ({ From }) => From.Name },
  { key: 'To', header: 'TO', value: ({ To }) => To.Name },
  { key: 'Started', header: 'STARTED', value: ({ CreatedAt }) => ago(CreatedAt, Date.now()) },
  { key: 'Phase', header: 'PHASE', value: ({ Phase }) => Phase, hidden: true },
  { key: 'Status', header: 'STATUS', value: statusOf },
];

export function register(volume: Command, context: Context): void {
  volume
    .command('move')
    .description('Move a local volume, and the tasks that use it, to another node')
    .argument('<volume>', 'NAME, or NODE/NAME')
    .option('--cancel', 'cancel the move of this volume, and keep it on its node')
    .option('-d, --detach', 'exit once the move has begun')
    .option('-q, --quiet', 'suppress progress output')
    .option('--to <node>', "target node (default: that of the volume's standby copy)")
    .action((reference: string, flags: MoveFlags) =>
      (flags.cancel ? cancel : move)(context, reference, flags),
    );
  volume
    .command('moves')
    .description('List current and recent volume moves')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action(async (flags: ListOptions) => {
      printList(context, await listMoves(context), COLUMNS, flags, ({ ID }) => ID);
    });
}

async function move(context: Context, reference: string, flags: MoveFlags): Promise<void> {
  const say = (text: string) => flags.quiet || print(context, text);
  const begun = await begin(context, reference, flags.to);
  if (!begun)
    return void say(
      `Volume ${reference.split('/').at(-1)} is already on ${flags.to ?? 'that node'}.`,
    );
  if (flags.detach) return print(context, begun.ID);
  const confirmSite = await watchSite(context, { volume: begun.Volumes });
  const { Volumes, From, To } = begun;
  const names = Volumes.join(', ');
  say(`Moving ${names} from ${From.Name} to ${To.Name}. The move continues if you press Ctrl-C.`);
  say('Tasks that use the data stop for the final pass, and their requests fail meanwhile.');
  const [{ Phase, Slots, Error: reason }] = await follow(context, moves(context), [begun], flags);
  if (Phase !== 'completed') {
    const outcome = Phase === 'failed' ? `failed: ${reason}` : 'was cancelled';
    throw new CliError(`the move ${outcome}\nThe data stays on ${From.Name}.`);
  }
  say(`Moved ${names} to ${To.Name}${Slots.length > 0 ? `; starting ${Slots.join(', ')}` : ''}.`);
  say(
    `${From.Name} keeps the old copy. To remove it: swarmctl volume rm ${Volumes.map((name) => `${From.Name}/${name}`).join(' ')}`,
  );
  await waitSilently(context, { slots: slotsNamed(Slots), outcome: 'moved' }, flags.quiet);
  await confirmSite({ done: 'the data is moved', quiet: flags.quiet });
}

/** Undefined if the volume is on the target already. */
async function begin(
  context: Context,
  reference: string,
  To: string | undefined,
): Promise<VolumeMoveObject | undefined> {
  const create = (Volume: string) =>
    context.api.post<VolumeMoveObject | undefined>('/volume-moves/create', {
      body: { Volume, To },
    });
  if (reference.includes('/')) {
    return To && (await hasMovedUnclaimed(context, reference, To)) ? undefined : create(reference);
  }
  try {
    return await create(reference);
  } catch (error) {
    const isUnclaimed = isNotFound(error);
    const located = isUnclaimed ? await locateUnclaimed(context, reference) : undefined;
    if (!located) throw error;
    return create(located);
  }
}

function moves({ isTerminal }: Context): OperationKind<VolumeMoveObject> {
  return {
    pathOf: ({ ID }) => `/volume-moves/${ID}`,
    hasEnded: hasMoveEnded,
    progressOf: (each) => [moveStatus(each, isTerminal)],
    resumeHint: () => 'The move continues. Repeat the command on any manager to follow it.',
  };
}

async function cancel(context: Context, reference: string, { to }: MoveFlags): Promise<void> {
  const names = ({ From, Volumes }: VolumeMoveObject) =>
    Volumes.flatMap((name) => [name, `${From.Name}/${name}`, `${From.ID}/${name}`]);
  const [found, ...others] = (await listMoves(context)).filter(
    (each) =>
      !hasMoveEnded(each) && names(each).includes(reference) && (!to || isNode(each.To, to)),
  );
  if (!found)
    throw new CliError(`volume ${reference} is not being moved: see "swarmctl volume moves"`);
  if (others.length > 0) {
    throw new CliError(`several volumes named ${reference} are being moved: specify NODE/NAME`);
  }
  await context.api.post(`/volume-moves/${found.ID}/cancel`);
  print(
    context,
    `Cancelled the move of ${found.Volumes.join(', ')}. The data stays on ${found.From.Name}.`,
  );
}

function statusOf(each: VolumeMoveObject): string {
  const reason = each.Error ? `: ${each.Error.split('\n')[0]}` : '';
  return `${moveStatus(each, false)}${reason}${each.NeedsCleanup ? ' (cleanup pending)' : ''}`;
}

function listMoves(context: Context): Promise<VolumeMoveObject[]> {
  return context.api.get('/volume-moves');
}

/** `NODE/NAME` of the only copy, or of the one that the last move made. */
async function locateUnclaimed(context: Context, name: string): Promise<string | undefined> {
  const copies = await copiesOf(context, name);
  if (copies.length < 2) return copies[0];
  const moved = `${(await lastMoveOf(context, name))?.To.Name}/${name}`;
  if (copies.includes(moved)) return moved;
  throw new CliError(`volume ${name} is on ${copies.length} nodes: specify ${copies.join(' or ')}`);
}

/** Whether the last move took `NODE/NAME` to `to`, where it still is. */
async function hasMovedUnclaimed(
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

function isNode({ ID, Name }: VolumeMoveObject['To'], reference: string): boolean {
  return reference === ID || reference === Name;
}

async function lastMoveOf(context: Context, name: string): Promise<VolumeMoveObject | undefined> {
  const moves = await listMoves(context);
  return moves.findLast(({ Phase, Volumes }) => Phase === 'completed' && Volumes.includes(name));
}

/** The managers have no records of anonymous volumes, or of older nodes' unclaimed ones: ask the nodes. */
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
