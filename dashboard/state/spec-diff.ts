// The differences between two service specs, as a plan has them.

export { fieldChanges as specDiff } from '../../common/plan/spec-changes.ts';
export { commandLine } from '../../common/plan/values.ts';
