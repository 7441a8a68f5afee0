import { truncatedList } from '../text.ts';
import type { DataOutcome, StackData } from './api-stack.ts';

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
