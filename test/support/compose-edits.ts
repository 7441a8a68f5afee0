// Follows the Compose edits of a remedy, as a program would.

import type { ComposeEdit } from '../../common/api/health/remedies.ts';

type Mapping = Record<string | number, unknown>;

/** A copy of the parsed `file` with the edits. Its `ports` must have the long syntax, or `PUBLISHED:TARGET`. */
export function withEdits<File extends object>(file: File, edits: readonly ComposeEdit[]): File {
  const edited = structuredClone(file);
  for (const edit of edits) apply(edited as Mapping, edit);
  return edited;
}

function apply(parent: Mapping, edit: ComposeEdit): void {
  const {
    path: [key = '', ...path],
    port,
    value,
  } = edit;
  if (path.length > 0) {
    if (typeof parent[key] !== 'object') {
      if (value === null) return;
      parent[key] = {};
    }
    apply(parent[key] as Mapping, { ...edit, path });
  } else if (port)
    parent[key] = (parent[key] as (string | Mapping)[]).flatMap((one) => editedPort(one, edit));
  else if (value === null) delete parent[key];
  else parent[key] = value;
}

function editedPort(written: string | Mapping, { port, value }: ComposeEdit): unknown[] {
  const [published, target] = `${written}`.split(':').map(Number);
  const entry: Mapping = typeof written === 'string' ? { published, target } : written;
  if (`${entry['target']}/${entry['protocol'] ?? 'tcp'}` !== port) return [written];
  const [number, protocol] = `${value}`.split('/');
  return value === null ? [] : [{ ...entry, target: Number(number), protocol }];
}
