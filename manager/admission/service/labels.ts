import { LABEL_TABLE } from '../../../common/docker/labels.ts';
import { invalid } from '../../../common/errors.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { type Violations, violation } from '../violations.ts';

/** The service labels that no client may write, not even an admin's. */
export function* serverLabelViolations({ annotations }: ServiceSpec): Violations {
  for (const [key, value] of Object.entries(annotations?.labels ?? {})) {
    if (LABEL_TABLE.get(key)?.writer !== 'server') continue;
    const message = `the label ${key} is reserved: only the managers write it`;
    yield violation(invalid(message, 'Remove the label.'), value);
  }
}
