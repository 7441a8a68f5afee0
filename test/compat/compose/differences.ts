/** Derives facts from transcripts, and compares them. */

import { normalise } from './normalise.ts';
import type { Project, Service } from './project.ts';
import type { ProbeEvent, Step, StepRecord, Transcript } from './transcript.ts';

export interface Difference {
  readonly project: Project;
  readonly step: Step;
  readonly key: string;
  readonly service: Service;
  readonly fact: string;
  readonly compose: string;
  readonly stack: string;
}

type Fact = readonly [name: string, value: string];

export const ABSENT = '(absent)';

const AWAITED_EVENTS = {
  service_started: 'start',
  service_healthy: 'healthy',
  service_completed_successfully: 'exit',
} as const;

/** Compares the steps that both platforms completed. `compared` counts the facts. */
export function compare(
  project: Project,
  theirs: Transcript,
  ours: Transcript,
): { compared: number; differences: Difference[] } {
  const all = theirs.steps.flatMap(({ step, code }, index) => {
    if (code !== 0 || ours.steps[index]?.code !== 0) return [];
    return Object.entries(project.services).flatMap(([key, service]) => {
      const compose = factsOf(theirs, index, key, service);
      const stack = factsOf(ours, index, key, service);
      // The other facts of a service that only one platform started would repeat that difference.
      const isComparable =
        compose.get('starts') === stack.get('starts') &&
        compose.get('was running') === stack.get('was running');
      const names = isComparable ? new Set([...compose.keys(), ...stack.keys()]) : ['starts'];
      return [...names].map((fact) => ({
        project,
        step,
        key,
        service,
        fact,
        compose: compose.get(fact) ?? ABSENT,
        stack: stack.get(fact) ?? ABSENT,
      }));
    });
  });
  return { compared: all.length, differences: all.filter((one) => one.compose !== one.stack) };
}

/** Replicas that disagree give a fact several values. */
function factsOf(
  { steps, assignments }: Transcript,
  index: number,
  key: string,
  service: Service,
): Map<string, string> {
  const record = steps[index] as StepRecord;
  const starts = record.events.filter(({ kind }) => kind === 'start');
  const facts: Fact[] = [
    ['was running', `${select(steps[index - 1], key, 'answered').length}`],
    ['starts', `${select(record, key, 'start').length}`],
    ['exits by itself', `${select(record, key, 'exit').length}`],
    ...select(record, key, 'signal').map((event): Fact => ['signal', event.key]),
    ...select(record, key, 'fact').map((event): Fact => [event.key, event.value]),
    ...select(record, key, 'start').map(
      ({ value }): Fact => ['is in 10/8', yesOrNo(/(^| )10\./.test(value))],
    ),
    ...orderFacts(record, key, service),
    ...survivalFacts(record, steps.slice(0, index), key),
  ];
  const values = new Map<string, Set<string>>();
  for (const fact of facts) {
    const [name = '', value = ''] = fact.map((text) => normalise(text, assignments, starts));
    values.set(name, (values.get(name) ?? new Set<string>()).add(value));
  }
  return new Map([...values].map(([name, set]) => [name, [...set].sort().join(' or ')]));
}

function* orderFacts(record: StepRecord, key: string, service: Service): Iterable<Fact> {
  const { events, step } = record;
  function* precedes(name: string, [first]: ProbeEvent[], [second]: ProbeEvent[]): Iterable<Fact> {
    if (first && second) yield [name, yesOrNo(events.indexOf(first) < events.indexOf(second))];
  }
  for (const [other, { condition }] of Object.entries(service.depends_on ?? {})) {
    const awaited = AWAITED_EVENTS[condition];
    // Docker restarts all containers at once, so which of two starts first is random.
    if (awaited !== 'start' || !['crash', 'restart', 'reboot'].includes(step))
      yield* precedes(
        `starts after ${awaited} of ${other}`,
        select(record, other, awaited),
        select(record, key, 'start'),
      );
    yield* precedes(
      `stops before ${other}`,
      select(record, key, 'exit'),
      select(record, other, 'signal'),
    );
  }
  yield* precedes(
    'stops before its successor starts',
    select(record, key, 'signal'),
    select(record, key, 'start'),
  );
}

function* survivalFacts(
  record: StepRecord,
  earlier: readonly StepRecord[],
  key: string,
): Iterable<Fact> {
  const previous = earlier.findLast((one) => select(one, key, 'start').length > 0);
  if (!previous) return;
  const hostnames = select(previous, key, 'start').map((event) => event.key);
  for (const event of select(record, key, 'start'))
    yield ['keeps hostname', yesOrNo(hostnames.includes(event.key))];
  for (const { key: path, value } of select(record, key, 'markers'))
    yield [`keeps ${path}`, yesOrNo(value.split(' ').includes(`.${key}@${previous.step}`))];
}

function select(
  record: StepRecord | undefined,
  key: string,
  kind: ProbeEvent['kind'],
): ProbeEvent[] {
  return record?.events.filter((event) => event.service === key && event.kind === kind) ?? [];
}

function yesOrNo(value: boolean): string {
  return value ? 'yes' : 'no';
}
