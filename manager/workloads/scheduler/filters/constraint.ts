import { errorMessage } from '../../../../common/base/errors.ts';
import {
  attributeOf,
  type Constraint,
  firstMismatch,
  formatConstraint,
  isAttribute,
  parseConstraints,
} from '../../../model/nodes/constraint.ts';
import {
  unknownAttributes,
  unknownAttributeText,
} from '../../../model/nodes/unknown-attributes.ts';
import { checkOf, type Filter, nodes } from './filter.ts';

/** The node satisfies every placement constraint of the task. */
export const constraintFilter: Filter = {
  name: 'Constraint',
  prepare(task) {
    const expressions = task.spec?.placement?.constraints ?? [];
    if (expressions.length === 0) return undefined;
    let constraints: Constraint[];
    try {
      constraints = parseConstraints(expressions);
    } catch (error) {
      const mismatch = { wanted: expressions.join(', '), had: errorMessage(error) };
      return { passes: () => false, why: () => mismatch };
    }
    // An unknown attribute is the mistake to report, whatever else a node lacks.
    const unknown = constraints.find(({ key }) => !isAttribute(key));
    return checkOf(({ node }) => {
      const mismatch = unknown ?? firstMismatch(constraints, node);
      if (!mismatch) return undefined;
      const had = attributeOf(node, mismatch.key);
      return { wanted: formatConstraint(mismatch), had: had ?? `no such key: ${mismatch.key}` };
    });
  },
  summary(count, [mismatch]) {
    const [unknown] = unknownAttributes(mismatch ? [mismatch.wanted] : []);
    const hint = unknown ? `: ${unknownAttributeText(unknown)}` : '';
    return `scheduling constraints not satisfied on ${nodes(count)}${hint}`;
  },
};
