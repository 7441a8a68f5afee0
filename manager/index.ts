export { admitCluster } from './admission/cluster.ts';
export { admitDataPath } from './admission/data-path.ts';
export { checkFeatures, featuresInUse, requireLevel } from './admission/feature-gate.ts';
export { validateStackName } from './admission/names.ts';
export { PREDEFINED_LABEL } from './admission/network.ts';
export { encodeCaller } from './admission/origin.ts';
export { withOperatedFields } from './admission/policy/authorize.ts';
export { judge, judgeRollback, type Subject } from './admission/policy/judge.ts';
export { lacksRight, refuseViolations } from './admission/policy/refusals.ts';
export type { KnownVolume, Scope } from './admission/policy/scope.ts';
export { scopeOf } from './admission/policy/scope.ts';
export { keptRuleWarnings } from './admission/routes/rollback.ts';
export { keptAllowListWarnings } from './admission/service/allow-lists.ts';
export { objectsOverLimits, serviceWarnings } from './admission/stored-problems.ts';
export { activeAlerts } from './alerts/active-alerts.ts';
export { deliver } from './alerts/deliver.ts';
export { testNotification } from './alerts/notification.ts';
export { undelivered } from './alerts/outbox.ts';
export { formatOf } from './alerts/webhook-format.ts';
export { routeConflicts } from './allocator/conflicts.ts';
export {
  describeUsage,
  type NetworkUsage,
  type SubnetUsage,
  type UsedAddress,
  type WaitingTask,
} from './allocator/usage.ts';
export {
  openBackup,
  type RestoredManager,
  type RestoreInit,
  restoreBackup,
} from './backup/restore-backup.ts';
export { invalidityAt } from './ca/clock-skew.ts';
export {
  AnonymousRateLimit,
  createCertificateRequest,
  formatUnlockKey,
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
export type {
  AcmeNetwork,
  AcmeRequest,
  AcmeResponse,
  ChallengeProbe,
} from './certificates/ports.ts';
export { electionMultiplier } from './consensus/constants.ts';
export type { MemberStatus } from './consensus/types.ts';
export type { ControllerStats } from './controller/runner.ts';
export { nextRunOf, readCronSettings } from './cron/advance.ts';
export { maySeeBackup, maySeeRun } from './data/backups/access.ts';
export type {
  BackupExecutor,
  BackupJob,
  ClusterArchiver,
  Expiry,
  RepositoryKind,
  RestoreJob,
  RunRef,
} from './data/backups/executor.ts';
export { chooseTarget } from './data/backups/operations.ts';
export { planRemoval, validateRemoval } from './data/backups/removal-plan.ts';
export { backupVolumesOf } from './data/backups/stack-volumes.ts';
export { callTarget, requireTarget } from './data/backups/targets/calls.ts';
export { isForTarget, validateTargetAccess } from './data/backups/targets/spec.ts';
export { tasksMounting } from './data/operations/holds/holds.ts';
export {
  type HoldVolumeComponents,
  holdVolume,
  type LeasedHold,
} from './data/operations/holds/leased-hold.ts';
export { type ArchiveUpload, importArchive } from './data/operations/sources/archive.ts';
export type {
  CopyOptions,
  CopyProgress,
  Transfer,
  VolumeCopier,
} from './data/operations/sources/move/copier.ts';
export { defaultMoveTarget, resolveMoveSource } from './data/operations/sources/move/ends.ts';
export {
  describePromotion,
  previewPromotion,
} from './data/operations/sources/promotion/describe.ts';
export {
  authorizePromotion,
  inspectHomes,
} from './data/operations/sources/promotion/operations.ts';
export { planRestore, validateRestore } from './data/operations/sources/restore/plan.ts';
export {
  type OwnedVolume,
  removableVolume,
  standbyNodeIds,
  volumesOfStack,
} from './data/records/stack-volumes.ts';
export {
  forkBackup,
  type LostClusterComponents,
  planFork,
  type RecoveryOptions,
} from './data/recovery/lost-cluster.ts';
export { recoveryStatus } from './data/recovery/status.ts';
export { type UsedImage, usedImages } from './data/recovery/used-images.ts';
export type {
  Discarded,
  KeepRequest,
  Promotion,
  StandbyCopier,
  StandbyRef,
  StandbySync,
  StoredStandby,
  SyncResult,
} from './data/standby/copier.ts';
export { scaleLimitOf } from './findings/autoscale-findings.ts';
export { failedRelease } from './findings/canary-findings.ts';
export { dataPathStatus, dataPathWarnings } from './findings/data-path.ts';
export { diagnose } from './findings/diagnose.ts';
export { resolveTarget } from './findings/resolve-target.ts';
export type { HostProbes } from './findings/routes/diagnose-host.ts';
export { ownDiskWarnings, storageWarnings } from './findings/storage-warnings.ts';
export type { DataPorts } from './leader/components.ts';
export { drainStatus, drainSteps } from './maintenance/drain-steps.ts';
export type { PreviewedMove } from './maintenance/volume-steps.ts';
export { Manager } from './manager.ts';
export { isOwnOrInherited } from './model/ancestors.ts';
export { isSleeping, scalesToZero } from './model/autoscale.ts';
export { activeCanary, stableVersionOf } from './model/canary.ts';
export { clusterLevel, requiredLevel, supportsLevel } from './model/cluster-level.ts';
export { splitConstraint } from './model/constraint.ts';
export { scheduleWarnings } from './model/cron-day-rule.ts';
export { isDirty } from './model/dirty.ts';
export { latestVersion, namedFile, storedVersions } from './model/file-versions.ts';
export { foreignWarnings } from './model/foreign-references.ts';
export { reasonOf, sidecarOf } from './model/health/reason.ts';
export { type JobOutcome, jobOutcome, runSpecOf } from './model/jobs.ts';
export { isJob, replicasOf } from './model/modes.ts';
export { findNetwork } from './model/networks.ts';
export { nodeName } from './model/node-name.ts';
export { isConntrackFull, isDown, isDrained } from './model/nodes.ts';
export { openedPortWarnings } from './model/open-ports.ts';
export { ownerEntries } from './model/owner-entries.ts';
export {
  describeOwner,
  type OwnedKind,
  ownershipOf,
  owningStack,
  owningStackOfTask,
} from './model/owners.ts';
export { resolveLiveNode, resolveObject } from './model/resolve.ts';
export { isRestart } from './model/restart-policy.ts';
export { isRestricted } from './model/routes/access.ts';
export { certificateStatus } from './model/routes/certificate-status.ts';
export { entryListenersOf, entryNodes, routeConfigOf } from './model/routes/config.ts';
export { entryStatus } from './model/routes/entry-status.ts';
export { begunHandovers, handoverDetails, predecessorOf } from './model/routes/handovers.ts';
export { hostSourceOf } from './model/routes/host-certificate.ts';
export {
  claimOf,
  claimsOfHost,
  routedHosts,
  routesOf,
  routesOfHost,
  type ServiceRoute,
  tlsModeOf,
} from './model/routes/hosts.ts';
export { isOnProbation } from './model/routes/response-check.ts';
export { routeStatus } from './model/routes/status.ts';
export { satisfies } from './model/satisfies.ts';
export { startAdvice } from './model/serving.ts';
export { localOnlyImagesOf, mapContainers, withKeptCredentials } from './model/sidecars.ts';
export { nodeChanges, shortImage } from './model/spec-changes.ts';
export {
  containerIn,
  containerOf,
  imageOf,
  mountsIn,
  nameOf,
  networksOf,
  registryOf,
  withContainer,
} from './model/specs.ts';
export { taskName } from './model/task-name.ts';
export { isRunnable, isRunning } from './model/tasks.ts';
export { defaultOrderOf } from './model/update-order.ts';
export { claimId, ownerName, usesOf } from './model/volumes/claims.ts';
export { copyState, currentCopyOf, rivalsOf, stampOf } from './model/volumes/copy-state.ts';
export { withoutPolicies } from './model/volumes/declared-policies.ts';
export { hasManyWriters } from './model/volumes/many-writers.ts';
export { byLastWrite, phaseName } from './model/volumes/moves.ts';
export { containerMounts } from './model/volumes/named-mounts.ts';
export { copyOwnership, hasOlderNodes } from './model/volumes/ownership.ts';
export { policiesOf } from './model/volumes/protection.ts';
export { claimName, resolveClaim } from './model/volumes/resolve-claim.ts';
export { isUnfinished } from './model/volumes/restores.ts';
export { homeCopies, snapshotGroup } from './model/volumes/snapshot-group.ts';
export { isStandbyOverdue, standbyAgeMs } from './model/volumes/standby.ts';
export { lastCopyWarnings } from './nodes/last-copies.ts';
export { oneOffStatus } from './one-off/status.ts';
export { loadNodes } from './orchestrator/placement.ts';
export type {
  ProbeFailure,
  ProbeRequest,
  ProbeResponse,
  SendProbe,
} from './response-checks/probe.ts';
export { destinationFault } from './route-handovers/destinations.ts';
export { type RouteSettings, routeConfigSpec, routeSettingsOf } from './routes/settings.ts';
export { explainPlacement } from './scheduler/explain.ts';
export { runsOnPlatform } from './scheduler/filters/platform.ts';
export type { Explanation } from './scheduler/schedule.ts';
export { type AcceptApiTunnel, type ApiTunnel, TASK_ID_HEADER } from './server/api-tunnel.ts';
export { type ControlApi, controlVia } from './server/operations.ts';
export { updateDetail } from './services/operations.ts';
export { limitsReport } from './stack-limits/report.ts';
export { stackVolumes } from './stacks/data/data-survey.ts';
export { sharedObjectWarnings } from './stacks/leftovers.ts';
export { stackMembers } from './stacks/members.ts';
export { contentOf, findStack, rollbackTarget, stackState } from './stacks/revisions.ts';
export { type StackStatus, stackNames, stackStatus } from './stacks/status.ts';
export { storedData } from './stacks/stored-data.ts';
export { withStackLabel } from './stacks/validate.ts';
export type { ManagerInit, ManagerMode } from './startup/init.ts';
export { readManagerKeys, removeManagerState } from './startup/raft-state.ts';
export { outOfSequence } from './store/errors.ts';
export { isFrozen } from './store/footprint.ts';
export { stackOf } from './store/index-keys.ts';
export type {
  AuditTrail,
  Commit,
  Kind,
  ObjectTypes,
  ReadTx,
  Selector,
  StoreChange,
} from './store/types.ts';
export type * from './types.ts';
