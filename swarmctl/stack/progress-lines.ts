import type { StackObject, StackServiceStatus } from '../../common/api/stacks/stack.ts';

/** Task states that are brief, and would each add a line to a log. A task's `ready` is not its service's. */
const BRIEF_STATES = new Set(['new', 'pending', 'assigned', 'accepted', 'ready']);

/** A line per service. Beyond `maxLines`, the ready and the waiting ones are only counted. */
export function progressLines(
  { Services }: Pick<StackObject, 'Services'>,
  maxLines = Number.POSITIVE_INFINITY,
): string[] {
  const width = Math.max(0, ...Services.map(({ Key }) => Key.length));
  const line = ({ Desired, Key, Message = '', State, UpToDate }: StackServiceStatus) =>
    `  ${Key.padEnd(width)}  ${State.padEnd(9)}  ${UpToDate}/${Desired}  ${BRIEF_STATES.has(Message) ? '' : Message}`.trimEnd();
  if (Services.length <= maxLines) return Services.map(line);
  const ready = Services.filter(({ State }) => State === 'ready');
  const active = Services.filter(({ State }) => State !== 'ready' && State !== 'waiting');
  const summary = `  ${ready.length} of ${Services.length} services are ready`;
  return [...active.slice(0, Math.max(0, maxLines - 1)).map(line), summary];
}
