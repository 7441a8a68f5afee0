import { RootRotator } from '../access/ca/index.ts';
import { JoinReaper } from '../access/ca/signing/join-reaper.ts';
import { OwnerMigration } from '../access/owners/migration.ts';
import { DataPathSwitcher } from '../cluster/settings/data-path-switcher.ts';
import { LimitLog } from '../cluster/settings/limit-log.ts';
import { BackupRunner } from '../data/backups/run-controller.ts';
import { BackupScheduler } from '../data/backups/schedules/controller.ts';
import { HoldExpiry } from '../data/holds/expiry.ts';
import { DuplicateRemover } from '../data/kept/controller.ts';
import { VolumeMover } from '../data/operations/sources/move/mover.ts';
import { VolumePromoter } from '../data/operations/sources/promotion/promoter.ts';
import { VolumeRestorer } from '../data/operations/sources/restore/restorer.ts';
import { ProtectionKeeper } from '../data/policies/keeper.ts';
import { AccessKeeper } from '../data/records/access-keeper.ts';
import { ClaimKeeper } from '../data/records/claim-keeper.ts';
import { StandbyController } from '../data/standby/controller.ts';
import { CertificateController } from '../edge/certificates/controller.ts';
import { CertificatePruner } from '../edge/certificates/pruner.ts';
import { RouteHandovers } from '../edge/handovers/controller.ts';
import { AlertPruner } from '../health/alerts/alert-pruner.ts';
import { WebhookNotifier } from '../health/alerts/delivery/webhook-notifier.ts';
import { AlertEvaluator } from '../health/alerts/evaluation/alert-evaluator.ts';
import { GrantKeyRotator } from '../nodes/dispatcher/assignments/grant-keys.ts';
import { AutoRebalancer } from '../nodes/maintenance/auto-rebalancer.ts';
import { Drainer } from '../nodes/maintenance/drainer.ts';
import { ManagerStatusWriter } from '../nodes/membership/manager-status.ts';
import { RoleManager } from '../nodes/membership/role-manager.ts';
import { StackReconciler } from '../stacks/controller.ts';
import { OneOffReaper } from '../stacks/one-off/reaper.ts';
import { Allocator } from '../workloads/allocator/allocator.ts';
import { ConflictLog } from '../workloads/allocator/conflict-log.ts';
import { Autoscaler } from '../workloads/autoscale/controller.ts';
import { CanaryController } from '../workloads/canary/controller.ts';
import { CronScheduler } from '../workloads/cron/controller.ts';
import { ConstraintEnforcer } from '../workloads/orchestrator/constraint-enforcer.ts';
import { Orchestrator } from '../workloads/orchestrator/orchestrator.ts';
import { TaskReaper } from '../workloads/orchestrator/task-reaper.ts';
import { ResponseChecker } from '../workloads/response-checks/controller.ts';
import { HistoryRecorder } from '../workloads/samples/history/recorder.ts';
import { AllowListKeeper } from '../workloads/services/allow-list-keeper.ts';

/** The leader's controllers in start order, each with the `module` of its log lines. */
export const CONTROLLERS = [
  [GrantKeyRotator, 'dispatcher'],
  [Allocator, 'allocator'],
  [ConflictLog, 'allocator'],
  [LimitLog, 'limits'],
  [DataPathSwitcher, 'dispatcher'],
  [OwnerMigration, 'owners'],
  [ClaimKeeper, 'volumes'],
  [AccessKeeper, 'volumes'],
  [ProtectionKeeper, 'volumes'],
  [Orchestrator, 'orchestrator'],
  [AllowListKeeper, 'orchestrator'],
  [CanaryController, 'canary'],
  [ResponseChecker, 'orchestrator'],
  [Autoscaler, 'autoscaler'],
  [CronScheduler, 'cron'],
  [ConstraintEnforcer, 'constraints'],
  [TaskReaper, 'reaper'],
  [VolumeMover, 'volumes'],
  [VolumePromoter, 'standby'],
  [VolumeRestorer, 'backups'],
  [HoldExpiry, 'volumes'],
  [BackupScheduler, 'backups'],
  [BackupRunner, 'backups'],
  [StandbyController, 'standby'],
  [DuplicateRemover, 'volumes'],
  [ManagerStatusWriter, 'managers'],
  [Drainer, 'drain'],
  [AutoRebalancer, 'rebalance'],
  [StackReconciler, 'stacks'],
  [RouteHandovers, 'routes'],
  [OneOffReaper, 'stacks'],
  [RoleManager, 'roles'],
  [RootRotator, 'ca'],
  [CertificateController, 'certificates'],
  [CertificatePruner, 'certificates'],
  [AlertEvaluator, 'alerts'],
  [AlertPruner, 'alerts'],
  [WebhookNotifier, 'alerts'],
  [HistoryRecorder, 'samples'],
  [JoinReaper, 'ca'],
] as const;

/** What the constructors of all controllers need, so the compiler names any that a manager lacks. */
export type AllControllerComponents = (typeof CONTROLLERS)[number][0] extends new (
  components: infer C,
) => unknown
  ? C
  : never;
