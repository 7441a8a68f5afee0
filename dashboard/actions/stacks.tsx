// The rollback of a stack, with a preview of its plan.

import { useEffect } from 'preact/hooks';
import type {
  StackObject,
  StackPlan,
  StackRollbackRequest,
} from '../../common/api/stacks/stack.ts';
import { describeStackData, notableData } from '../../common/stacks/data-text.ts';
import { post } from '../api.ts';
import { Banner, Pending } from '../ui/basics.tsx';
import { useAllowed } from '../ui/context.ts';
import { StackDiff } from '../ui/diff.tsx';
import { useRequest } from '../ui/requests.ts';
import { Action } from './action.tsx';

/** Without `revision`: to the last successful one. */
export function RollBackStack({ stack, revision }: { stack: StackObject; revision?: number }) {
  if (!useAllowed('operate', stack.Name) || stack.Revision < 2) return null;
  const send = (DryRun: boolean) => {
    const body: StackRollbackRequest = { Revision: revision, BaseRevision: stack.Revision, DryRun };
    return post<StackPlan>(`/stacks/${encodeURIComponent(stack.Name)}/rollback`, body);
  };
  const target = revision ? `${stack.Name} to revision ${revision}` : stack.Name;
  return (
    <Action label="Roll back" target={target} run={() => send(false)}>
      <PlanPreview stack={stack.Name} load={() => send(true)} />
    </Action>
  );
}

function PlanPreview({ stack, load }: { stack: string; load: () => Promise<StackPlan> }) {
  const { value, error, start } = useRequest<StackPlan>();
  useEffect(() => start(load), []);
  if (!value) return <Pending error={error} label="Planning…" />;
  const data = notableData(value);
  return (
    <>
      {value.RollbackOf && <p>This restores revision {value.RollbackOf}.</p>}
      <StackDiff changes={value.Changes} stack={stack} />
      {data.length > 0 && (
        <ul aria-label="Data">
          {data.map(describeStackData).map((line) => (
            <li key={line}>{line}</li>
          ))}
        </ul>
      )}
      {value.Warnings.length > 0 && <Banner tone="warn">{value.Warnings.join('\n')}</Banner>}
    </>
  );
}
