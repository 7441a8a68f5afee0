import { AlertEvaluator } from '../alerts/alert-evaluator.ts';
import { AlertPruner } from '../alerts/alert-pruner.ts';
import { WebhookNotifier } from '../alerts/webhook-notifier.ts';
import { Allocator } from '../allocator/allocator.ts';
import { ConflictLog } from '../allocator/conflict-log.ts';
import { Autoscaler } from '../autoscale/controller.ts';
import { RootRotator } from '../ca/index.ts';
import { JoinReaper } from '../ca/join-reaper.ts';
import { CanaryController } from '../canary/controller.ts';
import { CertificateController } from '../certificates/controller.ts';
import { CertificatePruner } from '../certificates/pruner.ts';
import { DataPathSwitcher } from '../cluster/data-path-switcher.ts';
import { LimitLog } from '../cluster/limit-log.ts';
import { CronScheduler } from '../cron/controller.ts';
import { BackupRunner } from '../data/backups/run-controller.ts';
import { BackupScheduler } from '../data/backups/schedules/controller.ts';
import { HoldExpiry } from '../data/operations/holds/expiry.ts';
import { VolumeMover } from '../data/operations/sources/move/mover.ts';
import { VolumePromoter } from '../data/operations/sources/promotion/promoter.ts';
import { VolumeRestorer } from '../data/operations/sources/restore/restorer.ts';
import { ProtectionKeeper } from '../data/policies/keeper.ts';
import { AccessKeeper } from '../data/records/access-keeper.ts';
import { ClaimKeeper } from '../data/records/claim-keeper.ts';
import { StandbyController } from '../data/standby/controller.ts';
import { GrantKeyRotator } from '../dispatcher/grant-keys.ts';
import { AutoRebalancer } from '../maintenance/auto-rebalancer.ts';
import { Drainer } from '../maintenance/drainer.ts';
import { ManagerStatusWriter } from '../nodes/manager-status.ts';
import { RoleManager } from '../nodes/role-manager.ts';
import { OneOffReaper } from '../one-off/reaper.ts';
import { ConstraintEnforcer } from '../orchestrator/constraint-enforcer.ts';
import { Orchestrator } from '../orchestrator/orchestrator.ts';
import { TaskReaper } from '../orchestrator/task-reaper.ts';
import { OwnerMigration } from '../owners/migration.ts';
import { ResponseChecker } from '../response-checks/controller.ts';
import { RouteHandovers } from '../route-handovers/controller.ts';
import { HistoryRecorder } from '../samples/history/recorder.ts';
import { AllowListKeeper } from '../services/allow-list-keeper.ts';
import { StackReconciler } from '../stacks/controller.ts';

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
