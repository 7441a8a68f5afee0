import {
  type DataOutcome,
  RESEEDED_NOTE,
  type StackData,
  type StackPlan,
} from '../api/stacks/stack.ts';
import { truncatedList } from '../base/text.ts';
import { SEED_DIRECTORY } from '../data/volume-policy.ts';

const OUTCOMES: Readonly<Record<DataOutcome, string>> = {
  kept: 'kept',
  created: 'created empty',
  seeded: 'seeded from the project',
  host: 'whatever the node that runs it has there',
  'per-node': 'one copy per node',
  remote: 'remote',
  temporary: 'discarded with each task',
  blocked: 'waits',
  unmounted: 'no longer mounted, kept',
};

/** One row of a plan's data, as the CLI and the dashboard show it. */
export function describeStackData(data: StackData): string {
  const { Service, Slots, Source, Target, Outcome, Note } = data;
  const slots = Slots ? ` (slot${Slots.length > 1 ? 's' : ''} ${ranges(Slots)})` : '';
  const mount = [Source, Target].filter(Boolean).join(' at ');
  const outcome = `${OUTCOMES[Outcome] ?? Outcome}${place(data)}`;
  return `${Service}${slots}, ${mount}: ${outcome}${Note ? `; ${Note}` : ''}`;
}

/** The rows whose data the plan changes, and those that need attention. */
export function notableData({ Changes, Data = [] }: StackPlan): StackData[] {
  const services = new Map(
    Changes.filter(({ Kind }) => Kind === 'service').map((change) => [change.Name, change]),
  );
  return Data.filter(({ Service, Target, Outcome, Note }) => {
    if (Outcome === 'blocked' || (Note && Note !== RESEEDED_NOTE)) return true;
    if (['created', 'seeded', 'unmounted'].includes(Outcome)) return Changes.length > 0;
    const change = services.get(Service);
    if (!change) return false;
    const touches = (part: string) => change.Fields?.some(({ Path }) => Path.includes(part));
    if (change.Action !== 'update' || Outcome === 'host') return true;
    return touches(`.Mounts[${Target}].`) || (Note !== undefined && touches(`[${SEED_DIRECTORY}/`));
  });
}

function place({ Outcome, Nodes, NodeCount }: StackData): string {
  if (NodeCount === 0 || Outcome === 'blocked') return '';
  const nodes = truncatedList(Nodes, Nodes.length, NodeCount);
  return `${Outcome === 'per-node' ? ', now' : ''} on ${nodes}`;
}

/** `1, 3-5`, for ascending numbers. */
function ranges(numbers: readonly number[]): string {
  const starts = numbers.filter((number, index) => numbers[index - 1] !== number - 1);
  const ends = numbers.filter((number, index) => numbers[index + 1] !== number + 1);
  return starts
    .map((start, index) => (start === ends[index] ? start : `${start}-${ends[index]}`))
    .join(', ');
}
