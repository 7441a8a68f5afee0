// The dialog that shows a plan and applies it.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { servicePlanLines } from '../../common/stacks/plan-lines.ts';
import { Banner, ErrorMessage } from '../ui/basics.tsx';
import { useSwarm } from '../ui/context.ts';
import { useRequest } from '../ui/requests.ts';
import { apply, isStale, type Proposal } from './requests.ts';

interface Props {
  readonly proposal: Proposal;
  readonly replan: () => Promise<void>;
  readonly onApplied: (serviceId: string) => void;
  readonly onClose: () => void;
}

export function Review({ proposal, replan, onApplied, onClose }: Props) {
  const { plan, base } = proposal;
  const swarm = useSwarm();
  const dialog = useRef<HTMLDialogElement>(null);
  const title = useRef<HTMLHeadingElement>(null);
  const [isReplanned, setReplanned] = useState(false);
  const { value: appliedId, error, isPending, start } = useRequest<string | undefined>();
  const isBusy = isPending || appliedId !== undefined;
  useLayoutEffect(() => dialog.current?.showModal(), []);
  // A repeated Enter must not apply a plan that the user has not read.
  useLayoutEffect(() => title.current?.focus(), [proposal]);
  // A new service has no page until the state stream has its row.
  useEffect(() => {
    if (!appliedId || !(base || swarm.outage || swarm.tables.services.get(appliedId))) return;
    dialog.current?.close();
    onApplied(appliedId);
  });
  const confirm = async () => {
    try {
      return await apply(proposal);
    } catch (cause) {
      if (!isStale(cause)) throw cause;
      await replan();
      setReplanned(true);
      return undefined;
    }
  };
  return (
    <dialog
      ref={dialog}
      class="review"
      aria-labelledby="review-title"
      onCancel={(event) => isPending && event.preventDefault()}
      onClose={onClose}
    >
      <div class="stack">
        <h2 id="review-title" ref={title} tabIndex={-1}>
          {base ? 'Update' : 'Create'} {plan.Name}?
        </h2>
        {isReplanned && (
          <Banner tone="busy">
            The service changed after the plan was made, so nothing was applied. This is the new
            plan for your changes.
          </Banner>
        )}
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long plan is scrolled by keyboard */}
        <section class="plan mono" aria-label="Plan" tabIndex={0}>
          {servicePlanLines(plan).map(planLine)}
        </section>
        {plan.Warnings.map((warning) => (
          <Banner key={warning} tone="warn">
            {warning}
          </Banner>
        ))}
        <ErrorMessage error={error} />
        <div class="toolbar">
          <button
            type="button"
            class="push"
            disabled={isPending}
            onClick={() => dialog.current?.close()}
          >
            Back
          </button>
          {plan.Changes.length > 0 && (
            <button
              type="button"
              class="primary"
              aria-disabled={isBusy}
              onClick={() => isBusy || start(confirm)}
            >
              {base ? 'Apply' : 'Create'}
            </button>
          )}
        </div>
      </div>
    </dialog>
  );
}

/** The CLI's line, with the parents of a key dimmed. */
function planLine(line: string) {
  const parents = /^ +(\w+\.)*/.exec(line)?.[0] ?? '';
  return (
    <div>
      <span class="muted">{parents}</span>
      <wbr />
      {line.slice(parents.length)}
    </div>
  );
}
