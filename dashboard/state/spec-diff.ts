// The differences between two service specs, as a plan has them.

export { commandLine } from '../../common/stacks/plan-values.ts';
export { fieldChanges as specDiff } from '../../common/stacks/spec-changes.ts';
