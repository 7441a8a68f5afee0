// Changes to a spec or a stack, in Compose's words.
import type { FieldChange, StackChange } from '../../common/api/stacks/stack.ts';
import { changeLines, fieldLines } from '../../common/stacks/plan-changes.ts';
import type { Line } from '../../common/stacks/plan-values.ts';
import { useSwarm } from './context.ts';

const TONES: Readonly<Record<string, string>> = { '+ ': 'tone-ok', '- ': 'tone-bad' };

export function FieldDiff({ fields }: { fields: readonly FieldChange[] }) {
  const { networks } = useSwarm().tables;
  return <Lines lines={fieldLines(fields, { networkName: (id) => networks.get(id)?.name })} />;
}

/** With `stack`, names are shown without its prefix. */
export function StackDiff({ changes, stack }: { changes: readonly StackChange[]; stack?: string }) {
  if (changes.length === 0) return <p class="muted">No changes.</p>;
  return (
    <div class="stack">
      {changes.map((change) => (
        <div key={`${change.Action} ${change.Kind} ${change.Name}`}>
          {change.Action} {change.Kind} <strong>{change.Name}</strong>
          {change.Restarts && <span class="muted"> (replaces its tasks)</span>}
          <Lines lines={changeLines(change, { stack })} />
        </div>
      ))}
    </div>
  );
}

function Lines({ lines }: { lines: readonly Line[] }) {
  return (
    <div class="diff mono">
      {lines.map(({ key, text }) => (
        <div key={`${key} ${text}`} class={TONES[text.slice(0, 2)]}>
          <span class="muted">{key}:</span> {text}
        </div>
      ))}
    </div>
  );
}
