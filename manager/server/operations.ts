import type { Pacing } from '../../common/async/time-slices.ts';
import { FEATURE_LEVEL } from '../../common/base/version.ts';
import { levelOf } from '../../common/cluster/feature-level.ts';
import type { ControlService } from '../../proto/gen/swarm/control.ts';
import type { RequestOrigin } from '../../proto/gen/swarm/origin.ts';
import type { SignerComponents } from '../access/ca/pki/external-ca.ts';
import * as owners from '../access/owners/operations.ts';
import * as users from '../access/users/operations.ts';
import { updateUserPort } from '../access/users/port.ts';
import { restrictedCaller } from '../admission/origin.ts';
import type { ControlContext } from '../admission/write.ts';
import * as cluster from '../cluster/settings/operations.ts';
import * as backups from '../data/backups/operations.ts';
import type { BackupContext } from '../data/backups/targets/calls.ts';
import * as targets from '../data/backups/targets/operations.ts';
import * as holds from '../data/holds/operations.ts';
import * as moves from '../data/operations/sources/move/operations.ts';
import { cancelPromotion, promoteVolume } from '../data/operations/sources/promotion/operations.ts';
import { startRestore, startStackRestore } from '../data/operations/sources/restore/operations.ts';
import { updateVolumePolicies } from '../data/policies/operations.ts';
import * as volumes from '../data/records/operations.ts';
import { claimRestoredVolume } from '../data/records/restored-volumes.ts';
import { releaseStackVolume } from '../data/records/stack-volumes.ts';
import * as certificates from '../edge/certificates/operations.ts';
import * as routes from '../edge/routes/operations.ts';
import * as alerts from '../health/alerts/operations.ts';
import { supportsLevel } from '../model/nodes/cluster-level.ts';
import { OWNERS_FEATURE_LEVEL } from '../model/owners.ts';
import * as maintenance from '../nodes/maintenance/operations.ts';
import * as nodes from '../nodes/membership/operations.ts';
import * as lifecycle from '../stacks/lifecycle.ts';
import * as stackLimits from '../stacks/limits/operations.ts';
import { createOneOff, renewOneOff } from '../stacks/one-off/operations.ts';
import * as stacks from '../stacks/operations.ts';
import { planServiceWrite } from '../stacks/plan/single-service.ts';
import type { SiteComponents } from '../stacks/site/ask.ts';
import { probeSite } from '../stacks/site/operations.ts';
import type { Store } from '../store/types.ts';
import { promoteService } from '../workloads/canary/operations.ts';
import * as cron from '../workloads/cron/operations.ts';
import * as networks from '../workloads/networks/operations.ts';
import { type SamplesContext, serviceMetrics } from '../workloads/samples/history/operations.ts';
import * as secrets from '../workloads/secrets/operations.ts';
import * as services from '../workloads/services/operations.ts';
import { authorizeForwarded, runAuthorized } from './control/authorization.ts';
import * as guards from './control/guards.ts';
import type { OperationName, Request } from './policies.ts';

/** The CA is above admission, so `ControlContext` cannot name what a root rotation needs. */
export type OperationContext = ControlContext &
  SignerComponents &
  BackupContext &
  SamplesContext &
  SiteComponents &
  routes.LoadBarrierContext;

type Response<M extends OperationName> = ReturnType<ControlService[M]['responseDeserialize']>;

interface Operation<M extends OperationName> {
  /** Runs on the leader. */
  readonly handler: (context: OperationContext, request: Request<M>) => Promise<Response<M>>;
  /** Runs on the forwarding manager, if the leader's release is older. */
  readonly guard: guards.Guard<Request<M>>;
}

/** One line for each RPC of the `Control` service. Serving, forwarding and retries derive from it. */
const OPERATIONS = {
  createService: { handler: services.createService, guard: guards.newService },
  updateService: { handler: services.updateService, guard: guards.changedService },
  planService: { handler: planServiceWrite, guard: guards.since(3) },
  promoteService: { handler: promoteService, guard: guards.since(3) },
  removeService: { handler: services.removeService, guard: guards.none },
  createNetwork: { handler: networks.createNetwork, guard: guards.newSpec('network') },
  enlargeNetwork: { handler: networks.enlargeNetwork, guard: guards.since(3) },
  removeNetwork: { handler: networks.removeNetwork, guard: guards.none },
  updateNode: { handler: nodes.updateNode, guard: guards.changedNode },
  removeNode: { handler: nodes.removeNode, guard: guards.none },
  updateCluster: { handler: cluster.updateCluster, guard: guards.changedCluster },
  createSecret: { handler: secrets.createSecret, guard: guards.newFile('secret') },
  updateSecret: { handler: secrets.updateSecret, guard: guards.changedSpec('secret') },
  removeSecret: { handler: secrets.removeSecret, guard: guards.none },
  createConfig: { handler: secrets.createConfig, guard: guards.newFile('config') },
  updateConfig: { handler: secrets.updateConfig, guard: guards.changedSpec('config') },
  removeConfig: { handler: secrets.removeConfig, guard: guards.none },
  stopService: { handler: lifecycle.stopService, guard: guards.since(3) },
  startService: { handler: lifecycle.startService, guard: guards.since(3) },
  restartService: { handler: lifecycle.restartService, guard: guards.since(3) },
  createOneOff: { handler: createOneOff, guard: guards.since(3) },
  renewOneOff: { handler: renewOneOff, guard: guards.since(3) },
  releaseStackVolume: { handler: releaseStackVolume, guard: guards.since(3) },
  runJob: { handler: cron.runJob, guard: guards.since(2) },
  setOwner: { handler: owners.setOwner, guard: guards.since(3) },
  shareObject: { handler: owners.shareObject, guard: guards.since(3) },
  unshareObject: { handler: owners.unshareObject, guard: guards.since(3) },
  createWebhook: { handler: alerts.createWebhook, guard: guards.since(2) },
  removeWebhook: { handler: alerts.removeWebhook, guard: guards.since(2) },
  createBackupTarget: { handler: targets.createBackupTarget, guard: guards.since(3) },
  updateBackupTarget: { handler: targets.updateBackupTarget, guard: guards.since(3) },
  removeBackupTarget: { handler: targets.removeBackupTarget, guard: guards.since(3) },
  startBackup: { handler: backups.startBackup, guard: guards.since(3) },
  startRestore: { handler: startRestore, guard: guards.since(3) },
  startStackRestore: { handler: startStackRestore, guard: guards.since(5) },
  startRemoval: { handler: backups.startRemoval, guard: guards.since(4) },
  startVerify: { handler: backups.startVerify, guard: guards.since(3) },
  cancelBackupRun: { handler: backups.cancelBackupRun, guard: guards.since(3) },
  updateRouteConfig: { handler: routes.updateRouteConfig, guard: guards.since(3) },
  probeSite: { handler: probeSite, guard: guards.since(5) },
  awaitRoutes: { handler: routes.awaitRoutes, guard: guards.since(4) },
  renewCertificate: { handler: certificates.renewCertificate, guard: guards.since(3) },
  internalRoot: { handler: certificates.internalRoot, guard: guards.since(3) },
  serviceMetrics: { handler: serviceMetrics, guard: guards.since(3) },
  drainNode: { handler: maintenance.drainNode, guard: guards.since(2) },
  rebalanceServices: { handler: maintenance.rebalanceServices, guard: guards.since(2) },
  createUser: { handler: users.createUser, guard: guards.userSpec },
  updateUser: { handler: users.updateUser, guard: guards.userSpec },
  removeUser: { handler: users.removeUser, guard: guards.since(2) },
  addCredential: { handler: users.addCredential, guard: guards.since(2) },
  revokeCredential: { handler: users.revokeCredential, guard: guards.since(2) },
  updateUserPort: { handler: updateUserPort, guard: guards.since(4) },
  deployStack: { handler: stacks.deployStack, guard: guards.deploy },
  rollbackStack: { handler: stacks.rollbackStack, guard: guards.since(2) },
  removeStack: { handler: stacks.removeStack, guard: guards.since(2) },
  setStackLimits: { handler: stackLimits.setStackLimits, guard: guards.since(3) },
  removeStackLimits: { handler: stackLimits.removeStackLimits, guard: guards.since(3) },
  releaseVolume: { handler: volumes.releaseVolume, guard: guards.since(2) },
  updateVolumePolicies: { handler: updateVolumePolicies, guard: guards.since(3) },
  adoptVolume: { handler: volumes.adoptVolume, guard: guards.adoption },
  claimRestoredVolume: { handler: claimRestoredVolume, guard: guards.since(2) },
  moveVolume: { handler: moves.moveVolume, guard: guards.since(2) },
  cancelVolumeMove: { handler: moves.cancelVolumeMove, guard: guards.since(2) },
  promoteVolume: { handler: promoteVolume, guard: guards.since(3) },
  cancelPromotion: { handler: cancelPromotion, guard: guards.since(3) },
  acquireVolumeHold: { handler: holds.acquireVolumeHold, guard: guards.since(2) },
  renewVolumeHold: { handler: holds.renewVolumeHold, guard: guards.since(2) },
  releaseVolumeHold: { handler: holds.releaseVolumeHold, guard: guards.since(2) },
} satisfies { readonly [M in OperationName]: Operation<M> };

/** The writes of the control API: request message in, response message out. All throw SwarmError. */
export type ControlApi = {
  readonly [M in OperationName]: (
    request: Request<M>,
    origin?: RequestOrigin,
  ) => ReturnType<(typeof OPERATIONS)[M]['handler']>;
};

export function isOperation(name: string): name is OperationName {
  return Object.hasOwn(OPERATIONS, name);
}

/** Every operation from one function. Lazy, since each request builds several of these to call one operation. */
export function controlVia(
  call: (name: OperationName, request: never, origin?: RequestOrigin) => Promise<unknown>,
): ControlApi {
  const get = (_: unknown, name: string) =>
    isOperation(name)
      ? (request: never, origin?: RequestOrigin) => call(name, request, origin)
      : undefined;
  return new Proxy<object>(OPERATIONS, { get, defineProperty: () => false }) as ControlApi;
}

/** The operations on the leader's store. Each rejects with SWM_NOT_LEADER elsewhere. */
export function leaderControl(context: Omit<OperationContext, 'origin'>): ControlApi {
  return controlVia((name, request, origin) =>
    runAuthorized({ origin, ...context }, name, request, OPERATIONS[name].handler),
  );
}

/** The operations of `leader`, each behind its guard if the leader's release is older. */
export function guardOlderLeader(
  leader: ControlApi,
  { store, leaderId }: { readonly store: Pick<Store, 'view'>; readonly leaderId: string },
): ControlApi {
  const level = store.view((tx) => levelOf(tx.get('node', leaderId)?.description));
  if (level === undefined || level >= FEATURE_LEVEL) return leader;
  return controlVia(async (name, request, origin) => {
    store.view((tx) => OPERATIONS[name].guard(tx, request));
    return leader[name](request, origin);
  });
}

interface Forwarder extends Pacing {
  readonly store: Pick<Store, 'view' | 'draft'>;
  /** Resolves when the store shows every committed write. */
  readonly catchUp: () => Promise<void>;
}

/** Applies the policy before forwarding, while a manager that ignores the caller may be the leader. */
export function authorizeForOlderLeader(leader: ControlApi, forwarder: Forwarder): ControlApi {
  const { store, catchUp } = forwarder;
  return controlVia(async (name, request, origin) => {
    const caller = restrictedCaller(origin);
    if (!caller || store.view((tx) => supportsLevel(tx, OWNERS_FEATURE_LEVEL)))
      return leader[name](request, origin);
    await catchUp();
    const judged = await authorizeForwarded(
      forwarder,
      { tx: store.draft(), caller },
      name,
      request,
    );
    return leader[name](judged as never, origin);
  });
}
