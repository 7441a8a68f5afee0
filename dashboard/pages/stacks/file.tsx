// A revision as a Compose file.
import { useEffect, useState } from 'preact/hooks';
import type { RevisionSpec } from '../../../common/api/stacks/stack.ts';
import { get } from '../../api.ts';
import { Pending } from '../../ui/basics.tsx';
import { useAllowed } from '../../ui/context.ts';
import { Scroller } from '../../ui/list.tsx';
import { useRequest } from '../../ui/requests.ts';
import { RevisionSelect, type RevisionsProps, stackPath, useRevision } from './revisions.tsx';

export function StackFile({ stack, revisions }: RevisionsProps) {
  const [revision, setRevision] = useRevision(revisions, 0);
  // Values are fetched only on request, since a dashboard is often on a shared screen.
  const [showsValues, setShowsValues] = useState(false);
  const mayReadValues = useAllowed('deploy', stack.Name);
  const { value, error, isPending, start } = useRequest<string>();
  const path = `${stackPath(stack)}/spec?revision=${revision}&hideValues=${!showsValues}`;
  useEffect(
    () =>
      start(async (signal) => {
        const [spec, { composeFile }] = await Promise.all([
          get<RevisionSpec>(path, signal),
          // The YAML library is needed only here.
          import('../../compose/index.ts'),
        ]);
        return composeFile(stack.Name, spec);
      }),
    [path],
  );
  return (
    <section class="card padded stack">
      <div class="toolbar">
        <RevisionSelect
          label="File of"
          revisions={revisions}
          value={revision}
          onChange={setRevision}
        />
        {mayReadValues && (
          <button type="button" class="push" onClick={() => setShowsValues(!showsValues)}>
            {showsValues ? 'Hide values' : 'Show values'}
          </button>
        )}
      </div>
      <p class="muted small">
        Generated from the stored revision, with variables resolved and defaults filled in.
        Comments, build settings and the data of secrets and configs are not part of it.
        {!mayReadValues && " Only the stack's deployers may read the hidden values."}
      </p>
      {value === undefined || isPending ? (
        <Pending error={error} />
      ) : (
        <Scroller label="Compose file">
          <pre class="file">{value}</pre>
        </Scroller>
      )}
    </section>
  );
}
