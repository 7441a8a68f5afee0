// A stack's revisions: what each changed, and the differences between any two.

import type { FunctionComponent } from 'preact';
import { useState } from 'preact/hooks';
import type { StackChange, StackObject, StackRevision } from '../../../common/api/stacks/stack.ts';
import { RollBackStack } from '../../actions/stacks.tsx';
import { plural } from '../../state/format.ts';
import { stateStatus } from '../../state/status.ts';
import { Badge, Card, EmptyCard, Pending, Time } from '../../ui/basics.tsx';
import { StackDiff } from '../../ui/diff.tsx';
import { useResource } from '../../ui/requests.ts';

export interface RevisionsProps {
  readonly stack: StackObject;
  /** Newest first, and never empty. */
  readonly revisions: readonly StackRevision[];
}

export function stackPath({ Name }: StackObject): string {
  return `/stacks/${encodeURIComponent(Name)}`;
}

export function WithRevisions(props: {
  stack: StackObject;
  View: FunctionComponent<RevisionsProps>;
}) {
  const { stack, View } = props;
  const isManaged = stack.State !== 'unmanaged';
  const { value, error } = useResource<StackRevision[]>(
    isManaged ? `${stackPath(stack)}/revisions` : undefined,
    `${stack.Revision} ${stack.State}`,
  );
  if (isManaged && !value) return <Pending error={error} />;
  if (isManaged && value?.[0]) return <View stack={stack} revisions={value.toReversed()} />;
  return (
    <EmptyCard title="No revisions" command={`swarmctl stack deploy -f compose.yaml ${stack.Name}`}>
      This stack was deployed with Docker's CLI, which records none. To start recording:
    </EmptyCard>
  );
}

export function History({ stack, revisions }: RevisionsProps) {
  return (
    <Card title="Revisions">
      {revisions.map(({ Revision, State, CreatedAt, RollbackOf, Message, Changes }) => (
        <details key={Revision} class="revision padded" open={Revision === stack.Revision}>
          <summary>
            <strong>Revision {Revision}</strong>
            {/* Green is for the verdict: a stack may fail after a successful deploy. */}
            <Badge {...stateStatus(State)} {...(State === 'deployed' && { tone: 'idle' })} />
            <span class="muted">
              {RollbackOf ? `restores revision ${RollbackOf}` : plural(Changes.length, 'change')},{' '}
              <Time at={CreatedAt} />
            </span>
          </summary>
          <div class="stack">
            {Message && <p>{Message}</p>}
            <StackDiff changes={Changes} stack={stack.Name} />
            {Revision !== stack.Revision && (
              <div>
                <RollBackStack stack={stack} revision={Revision} />
              </div>
            )}
          </div>
        </details>
      ))}
    </Card>
  );
}

export function Comparison({ stack, revisions }: RevisionsProps) {
  const [from, setFrom] = useRevision(revisions, 1);
  const [to, setTo] = useRevision(revisions, 0);
  const { value, error, isPending } = useResource<StackChange[]>(
    revisions[1] && `${stackPath(stack)}/changes?from=${from}&to=${to}`,
  );
  if (!revisions[1]) {
    return (
      <EmptyCard
        title="Only one revision"
        command={`swarmctl stack deploy -f compose.yaml ${stack.Name}`}
      >
        Each deploy that changes something adds one.
      </EmptyCard>
    );
  }
  return (
    <section class="card padded stack">
      <div class="toolbar">
        <RevisionSelect label="From" revisions={revisions} value={from} onChange={setFrom} />
        <RevisionSelect label="To" revisions={revisions} value={to} onChange={setTo} />
      </div>
      {value && !isPending ? (
        <StackDiff changes={value} stack={stack.Name} />
      ) : (
        <Pending error={error} />
      )}
    </section>
  );
}

/** The chosen revision while the stack keeps it, or else the one at `index`. */
export function useRevision(revisions: readonly StackRevision[], index: number) {
  const [chosen, choose] = useState<number>();
  const revision = revisions.find(({ Revision }) => Revision === chosen) ?? revisions[index];
  return [revision?.Revision ?? 0, choose] as const;
}

export function RevisionSelect(props: {
  label: string;
  revisions: readonly StackRevision[];
  value: number;
  onChange: (revision: number) => void;
}) {
  const { label, revisions, value, onChange } = props;
  return (
    <label>
      <span class="muted">{label}</span>
      <select
        name={label.toLowerCase()}
        value={value}
        onChange={(event) => onChange(Number(event.currentTarget.value))}
      >
        {revisions.map(({ Revision, State }, index) => (
          <option key={Revision} value={Revision}>
            revision {Revision}
            {State === 'deployed' ? index === 0 && ' (current)' : ` (${State})`}
          </option>
        ))}
      </select>
    </label>
  );
}
