export { activeAlerts } from './alerts/active-alerts.ts';
export { deliver } from './alerts/deliver.ts';
export { testNotification } from './alerts/notification.ts';
export { undelivered } from './alerts/outbox.ts';
export { routeConflicts } from './allocator/conflicts.ts';
export { findNetwork } from './allocator/networks.ts';
export {
  describeUsage,
  type NetworkUsage,
  type SubnetUsage,
  type UsedAddress,
  type WaitingTask,
} from './allocator/usage.ts';
export { type RestoredManager, restoreBackup } from './backup/restore-backup.ts';
export {
  AnonymousRateLimit,
  createCertificateRequest,
  isAccessUnit,
  type KeyFile,
  parseJoinToken,
  parseUnlockKey,
  SecurityConfig,
  type SecurityConfigComponents,
  trustBundleOf,
  unlockKeyNeeded,
  wantedIssuer,
} from './ca/index.ts';
export { electionMultiplier } from './consensus/constants.ts';
export type { MemberStatus } from './consensus/types.ts';
export { featuresInUse } from './control/feature-gate.ts';
export { objectsOverLimits, serviceWarnings } from './control/stored-problems.ts';
export { validateCluster } from './control/validate-cluster.ts';
export { PREDEFINED_LABEL } from './control/validate-network.ts';
export { nextRunOf, readCronSettings } from './cron/advance.ts';
export { isConntrackFull } from './dispatcher/node-condition.ts';
export { diagnose } from './findings/diagnose.ts';
export { resolveTarget } from './findings/resolve-target.ts';
export { drainStatus, drainSteps } from './maintenance/drain-steps.ts';
export { Manager } from './manager.ts';
export type { ManagerComponents, ManagerInit, ManagerMode } from './manager-init.ts';
export { isDirty } from './orchestrator/dirty.ts';
export { isRestart } from './orchestrator/is-restart.ts';
export { type JobOutcome, jobOutcome } from './orchestrator/job-outcome.ts';
export { runSpecOf } from './orchestrator/job-runs.ts';
export { loadNodes } from './orchestrator/placement.ts';
export { splitConstraint } from './scheduler/constraint.ts';
export { explainPlacement } from './scheduler/explain.ts';
export type { Explanation } from './scheduler/schedule.ts';
export { type AcceptApiTunnel, type ApiTunnel, TASK_ID_HEADER } from './server/api-tunnel.ts';
export { stackVolumes } from './stacks/data-survey.ts';
export { fileKey } from './stacks/files.ts';
export { sharedObjectWarnings } from './stacks/leftovers.ts';
export { contentOf, filesOf, findStack, rollbackTarget, stackState } from './stacks/revisions.ts';
export { containerOf, registryOf, withContainer } from './stacks/specs.ts';
export { type StackStatus, stackNames, stackStatus } from './stacks/status.ts';
export { readManagerKeys, removeManagerState } from './startup/raft-state.ts';
export { claimId, ownerName } from './store/claims.ts';
export { clusterLevel, requiredLevel } from './store/cluster-level.ts';
export { copyState, currentCopyOf, rivalsOf, stampOf } from './store/copy-state.ts';
export { outOfSequence } from './store/errors.ts';
export { namedFile, storedVersions } from './store/file-versions.ts';
export { isFrozen } from './store/footprint.ts';
export { stackOf } from './store/index-keys.ts';
export { byLastWrite, phaseName } from './store/moves.ts';
export { nodeName } from './store/node-name.ts';
export { resolveLiveNode, resolveObject } from './store/resolve.ts';
export { claimName, resolveClaim } from './store/resolve-claim.ts';
export { taskName } from './store/task-name.ts';
export type { Commit, Kind, ObjectTypes, ReadTx, Selector, StoreChange } from './store/types.ts';
export type * from './types.ts';
export type { CopyOptions, CopyProgress, Transfer, VolumeCopier } from './volumes/copier.ts';
export { tasksMounting } from './volumes/holds.ts';
export { holdVolume, type LeasedHold } from './volumes/leased-hold.ts';
export { requireIdle } from './volumes/move-plan.ts';
export { resolveMoveSource } from './volumes/move-source.ts';
