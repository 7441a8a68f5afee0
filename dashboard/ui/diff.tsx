// Changes to a spec or a stack.
import type { FieldChange, StackChange } from '../../common/docker/api-stack.ts';

export function FieldDiff({ fields }: { fields: readonly FieldChange[] }) {
  return (
    <div class="stack diff mono">
      {fields.map(({ Path, From, To }) => (
        <div key={Path}>
          <span class="muted">{Path}</span>
          {From !== undefined && <del class="tone-bad">− {From}</del>}
          {To !== undefined && <ins class="tone-ok">+ {To}</ins>}
        </div>
      ))}
    </div>
  );
}

export function StackDiff({ changes }: { changes: readonly StackChange[] }) {
  if (changes.length === 0) return <p class="muted">No changes.</p>;
  return (
    <div class="stack">
      {changes.map(({ Action, Kind, Name, Restarts, Fields = [] }) => (
        <div key={`${Action} ${Kind} ${Name}`}>
          {Action} {Kind} <strong>{Name}</strong>
          {Restarts && <span class="muted"> (replaces its tasks)</span>}
          <FieldDiff fields={Fields} />
        </div>
      ))}
    </div>
  );
}
