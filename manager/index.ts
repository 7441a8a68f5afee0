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
} from './access/ca/index.ts';
export { invalidityAt } from './access/ca/pki/clock-skew.ts';
export { admitCluster } from './admission/cluster.ts';
export { admitDataPath } from './admission/data-path.ts';
export { checkFeatures, featuresInUse, requireLevel } from './admission/feature-gate.ts';
export { validateStackName } from './admission/names.ts';
export { PREDEFINED_LABEL } from './admission/network.ts';
export { encodeCaller } from './admission/origin.ts';
export { withOperatedFields } from './admission/policy/authorize.ts';
export { judge, judgeRollback } from './admission/policy/judge.ts';
export { lacksRight, refuseViolations } from './admission/policy/refusals.ts';
export type { KnownVolume } from './admission/policy/scope.ts';
export { scopeOf } from './admission/policy/scope.ts';
export { objectsOverLimits, serviceWarnings } from './admission/stored-problems.ts';
export { openBackup, type RestoreInit, restoreBackup } from './cluster/backup/restore-backup.ts';
export type { ManagerInit, ManagerMode } from './cluster/startup/init.ts';
export { readManagerKeys, removeManagerState } from './cluster/startup/raft-state.ts';
export { electionMultiplier } from './consensus/constants.ts';
export type { MemberStatus } from './consensus/types.ts';
export type { ControllerStats } from './controller/runner.ts';
export { maySeeBackup, maySeeExpired, maySeeRun } from './data/backups/access.ts';
export { runsOfBatch } from './data/backups/batch.ts';
export type {
  BackupExecutor,
  BackupJob,
  ClusterArchiver,
  RepositoryKind,
  RestoreJob,
  RunRef,
} from './data/backups/executor.ts';
export { chooseTarget } from './data/backups/operations.ts';
export { withOtherTargets } from './data/backups/other-targets.ts';
export { planRemoval, validateRemoval } from './data/backups/removal-plan.ts';
export { seriesOfGroup } from './data/backups/schedules/series.ts';
export { backupVolumesOf } from './data/backups/stack-volumes.ts';
export { callTarget, requireTarget } from './data/backups/targets/calls.ts';
export { isForTarget, validateTargetAccess } from './data/backups/targets/spec.ts';
export { tasksMounting } from './data/holds/holds.ts';
export { type HoldVolumeComponents, holdVolume } from './data/holds/leased-hold.ts';
export { isVisibleVolume, listKeptBackups } from './data/kept/backups.ts';
export type { KeptContext } from './data/kept/context.ts';
export { listKeptCopies, ownsKeptCopy, removeKeptCopy } from './data/kept/operations.ts';
export { settleKeptCopy } from './data/kept/remove-duplicate.ts';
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
export { mountersOf } from './data/operations/sources/restore/placement.ts';
export { planRestore, validateRestore } from './data/operations/sources/restore/plan.ts';
export { type Listing, planStackRestore } from './data/operations/sources/restore/stack-plan.ts';
export { stackTargets } from './data/operations/sources/restore/stack-scope.ts';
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
  DiscardRequest,
  KeepRequest,
  Promotion,
  StandbyCopier,
  StandbyRef,
  StandbySync,
  StoredStandby,
  SyncResult,
} from './data/standby/copier.ts';
export type {
  AcmeNetwork,
  AcmeRequest,
  AcmeResponse,
  ChallengeProbe,
} from './edge/certificates/ports.ts';
export { destinationFault } from './edge/handovers/destinations.ts';
export { type RouteSettings, routeConfigSpec, routeSettingsOf } from './edge/routes/settings.ts';
export { activeAlerts } from './health/alerts/active-alerts.ts';
export { deliver } from './health/alerts/delivery/deliver.ts';
export { testNotification } from './health/alerts/delivery/notification.ts';
export { formatOf } from './health/alerts/delivery/webhook-format.ts';
export { undelivered } from './health/alerts/outbox.ts';
export { diagnose } from './health/findings/diagnose.ts';
export type { HostProbes } from './health/findings/hosts/diagnose-host.ts';
export { dataPathStatus, dataPathWarnings } from './health/findings/nodes/data-path.ts';
export { ownDiskWarnings, storageWarnings } from './health/findings/nodes/storage-warnings.ts';
export { resolveTarget } from './health/findings/resolve-target.ts';
export { probedServices } from './health/findings/routes/site-findings.ts';
export { checkSite } from './health/findings/routes/site-report.ts';
export { scaleLimitOf } from './health/findings/services/autoscale-findings.ts';
export { failedRelease } from './health/findings/services/canary-findings.ts';
export { describeReleases } from './health/findings/services/describe-releases.ts';
export { outcomeOf } from './health/outcome/outcome.ts';
export { slotProgress } from './health/outcome/service-outcome.ts';
export type { DataPorts } from './leader/components.ts';
export { Manager } from './manager.ts';
export { latestVersion, namedFile, storedVersions } from './model/file-versions.ts';
export { foreignWarnings } from './model/foreign-references.ts';
export { byLastWrite } from './model/meta.ts';
export { openedPortWarnings } from './model/networks/open-ports.ts';
export { clusterLevel, requiredLevel, supportsLevel } from './model/nodes/cluster-level.ts';
export { splitConstraint } from './model/nodes/constraint.ts';
export { nodeName } from './model/nodes/node-name.ts';
export { isConntrackFull, isDown, isDrained } from './model/nodes/nodes.ts';
export { satisfies } from './model/nodes/satisfies.ts';
export { ownerEntries } from './model/owner-entries.ts';
export {
  deployingStack,
  describeOwner,
  type OwnedKind,
  ownershipOf,
  owningStack,
  owningStackOfTask,
} from './model/owners.ts';
export {
  knownSpecs,
  rollbackTarget as serviceRollbackTarget,
} from './model/releases/facts.ts';
export { resolveLiveNode, resolveObject } from './model/resolve.ts';
export { isRestricted } from './model/routes/access.ts';
export { hostSourceOf } from './model/routes/certificates/host-certificate.ts';
export { certificateStatus } from './model/routes/certificates/status.ts';
export { entryListenersOf, entryNodes, routeConfigOf } from './model/routes/config.ts';
export { entryStatus } from './model/routes/entry-status.ts';
export { begunHandovers, handoverDetails, predecessorOf } from './model/routes/handovers.ts';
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
export { isSleeping, scalesToZero } from './model/services/autoscale.ts';
export { activeCanary, stableVersionOf } from './model/services/canary.ts';
export { completedSlots, isCompletedOwner, isCompletedTask } from './model/services/completed.ts';
export { isDirty } from './model/services/dirty.ts';
export { jobOutcome, runSpecOf } from './model/services/jobs.ts';
export { defaultOrderOf } from './model/services/update-order.ts';
export { startAdvice } from './model/serving.ts';
export { scheduleWarnings } from './model/specs/cron-day-rule.ts';
export { isJob } from './model/specs/modes.ts';
export { remedySubject, setTo } from './model/specs/remedy-subject.ts';
export { localOnlyImagesOf, mapContainers, withKeptCredentials } from './model/specs/sidecars.ts';
export { nodeChanges, shortImage } from './model/specs/spec-changes.ts';
export {
  containerIn,
  containerOf,
  imageOf,
  mountsIn,
  nameOf,
  networksOf,
  registryOf,
  withContainer,
} from './model/specs/specs.ts';
export { contentOf, findStack } from './model/specs/stack-content.ts';
export { reasonOf, sidecarOf } from './model/tasks/reason.ts';
export { isRestart } from './model/tasks/restart-policy.ts';
export { taskName } from './model/tasks/task-name.ts';
export { isRunnable, isRunning } from './model/tasks/tasks.ts';
export { claimId, ownerName, usesOf } from './model/volumes/claims.ts';
export { withoutPolicies } from './model/volumes/copies/declared-policies.ts';
export { policiesOf } from './model/volumes/copies/protection.ts';
export { homeCopies, snapshotGroup } from './model/volumes/copies/snapshot-group.ts';
export { isStandbyOverdue, standbyAgeMs } from './model/volumes/copies/standby.ts';
export { copyState, currentCopyOf, stampOf } from './model/volumes/copy-state.ts';
export { mustStopFirst } from './model/volumes/local-volumes.ts';
export { hasManyWriters } from './model/volumes/many-writers.ts';
export { phaseName } from './model/volumes/moves.ts';
export { containerMounts } from './model/volumes/named-mounts.ts';
export { copyOwnership, hasOlderNodes } from './model/volumes/ownership.ts';
export { claimName, resolveClaim } from './model/volumes/resolve-claim.ts';
export { drainStatus, drainSteps } from './nodes/maintenance/drain-steps.ts';
export type { PreviewedMove } from './nodes/maintenance/volume-steps.ts';
export { lastCopyWarnings } from './nodes/membership/last-copies.ts';
export { type AcceptApiTunnel, type ApiTunnel, TASK_ID_HEADER } from './server/api-tunnel.ts';
export { type ControlApi, controlVia } from './server/operations.ts';
export { stackVolumes } from './stacks/data/data-survey.ts';
export { replacedDataWarnings } from './stacks/data/replaced-data.ts';
export { sharedObjectWarnings } from './stacks/leftovers.ts';
export { limitsReport } from './stacks/limits/report.ts';
export { stackMembers } from './stacks/members.ts';
export { oneOffStatus } from './stacks/one-off/status.ts';
export { rollbackTarget, stackState } from './stacks/revisions.ts';
export { type StackStatus, stackNames, stackStatus } from './stacks/status.ts';
export { storedData } from './stacks/stored-data.ts';
export { withStackLabel } from './stacks/validate.ts';
export { isFrozen } from './store/encoding/footprint.ts';
export { outOfSequence } from './store/errors.ts';
export { stackOf } from './store/index-keys.ts';
export type { AuditTrail, Commit, Kind, ObjectTypes, ReadTx, StoreChange } from './store/types.ts';
export type * from './types.ts';
export { routeConflicts } from './workloads/allocator/conflicts.ts';
export { describeUsage, type SubnetUsage } from './workloads/allocator/usage.ts';
export { nextRunOf, readCronSettings } from './workloads/cron/advance.ts';
export { loadNodes } from './workloads/orchestrator/placement.ts';
export type {
  ProbeFailure,
  ProbeRequest,
  ProbeResponse,
  SendProbe,
} from './workloads/response-checks/probe.ts';
export { explainPlacement } from './workloads/scheduler/explain.ts';
export { runsOnPlatform } from './workloads/scheduler/filters/platform.ts';
export { updateDetail } from './workloads/services/operations.ts';
export { pauseWarnings, releaseWarnings } from './workloads/services/release-warnings.ts';
