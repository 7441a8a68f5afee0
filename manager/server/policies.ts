// Who may run each operation, besides admins. The compiler requires a line for every `Control` RPC.

import type { Right } from '../../common/api/access/roles.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import type { ControlService, RemoveRequest } from '../../proto/gen/swarm/control.ts';
import type { ConfigSpec } from '../../proto/gen/swarm/specs.ts';
import {
  type Actor,
  authorizeCreate,
  authorizeFileUpdate,
  authorizeNetworkRemoval,
  authorizeServiceUpdate,
  authorizeTarget,
} from '../admission/policy/authorize.ts';
import type { Subject } from '../admission/policy/judge.ts';
import { requireRight } from '../admission/policy/refusals.ts';
import { required } from '../admission/required.ts';
import {
  authorizeBackup,
  authorizeCancel,
  authorizeRemovalRole,
  authorizeRestoreRole,
  authorizeStackRestore,
} from '../data/backups/access.ts';
import { authorizePromotion } from '../data/operations/sources/promotion/operations.ts';
import { authorizeRenewal } from '../edge/certificates/operations.ts';
import { authorizeOneOff } from '../stacks/one-off/operations.ts';
import { authorizeFileMove, authorizeFileRemoval } from '../stacks/policy/file-removals.ts';
import {
  authorizeDeploy,
  authorizeRemoval,
  authorizeRollback,
  pinRevision,
} from '../stacks/policy/requests.ts';
import type { FileKind, ReadTx } from '../store/types.ts';

export type OperationName = keyof ControlService;
export type Request<M extends OperationName> = ReturnType<ControlService[M]['requestDeserialize']>;

/** The checks of a non-admin's request. They throw SWM_PERMISSION_DENIED. */
export interface Policy<R> {
  /** Runs at the start of the operation's transaction. */
  readonly check: (actor: Actor, request: R) => void;
  /** Too long for a transaction: runs in time slices under the stack lock, which the write also holds. */
  readonly scan?: (actor: Actor, request: R) => Steps;
  /** The handler takes the stack lock itself, and calls `authorizeScan`. */
  readonly isStackOperation?: true;
  /** Makes an older leader act on the target that the forwarding manager judged. */
  readonly pin?: (tx: ReadTx, request: R) => R;
}

const adminOnly = 'admin';

export const POLICIES: { readonly [M in OperationName]: Policy<Request<M>> | typeof adminOnly } = {
  createService: creation('service'),
  updateService: { check: authorizeServiceUpdate },
  planService: {
    check: (actor, { create = {}, update }) =>
      update ? authorizeServiceUpdate(actor, update) : creation('service').check(actor, create),
  },
  removeService: { check: (actor, { id }) => authorizeTarget(actor, 'remove', 'service', id) },
  runJob: onService('run'),
  stopService: onService('stop'),
  startService: onService('start'),
  restartService: onService('restart'),
  promoteService: onService('promote'),
  createOneOff: { check: authorizeOneOff },
  releaseStackVolume: { check: inStack('deploy', 'remove the volumes of').check },
  createNetwork: creation('network'),
  removeNetwork: { check: (actor, { id }) => authorizeNetworkRemoval(actor, id) },
  createSecret: creation('secret'),
  updateSecret: fileUpdate('secret'),
  removeSecret: fileRemoval('secret'),
  createConfig: creation('config'),
  updateConfig: fileUpdate('config'),
  removeConfig: fileRemoval('config'),
  startBackup: { check: authorizeBackup },
  // The handler judges the volumes, which only the repository can name.
  startRemoval: { check: authorizeRemovalRole },
  startRestore: { check: authorizeRestoreRole },
  startStackRestore: { check: authorizeStackRestore },
  cancelBackupRun: { check: authorizeCancel },
  promoteVolume: { check: authorizePromotion },
  cancelPromotion: { check: authorizePromotion },
  renewCertificate: { check: authorizeRenewal },
  // The root certificate is public.
  internalRoot: { check: () => {} },
  // Every role reads every service.
  awaitRoutes: { check: () => {} },
  probeSite: { check: () => {} },
  serviceMetrics: { check: () => {} },
  deployStack: { ...inStack('deploy', 'deploy'), scan: authorizeDeploy },
  rollbackStack: { ...inStack('operate', 'roll back'), scan: authorizeRollback, pin: pinRevision },
  removeStack: {
    ...inStack('deploy', 'remove'),
    scan: (actor, { name }) => authorizeRemoval(actor, name),
  },

  renewOneOff: adminOnly,
  enlargeNetwork: adminOnly,
  updateNode: adminOnly,
  removeNode: adminOnly,
  updateCluster: adminOnly,
  setOwner: adminOnly,
  shareObject: adminOnly,
  unshareObject: adminOnly,
  createWebhook: adminOnly,
  removeWebhook: adminOnly,
  createBackupTarget: adminOnly,
  updateBackupTarget: adminOnly,
  removeBackupTarget: adminOnly,
  startVerify: adminOnly,
  updateRouteConfig: adminOnly,
  setStackLimits: adminOnly,
  removeStackLimits: adminOnly,
  drainNode: adminOnly,
  rebalanceServices: adminOnly,
  createUser: adminOnly,
  updateUser: adminOnly,
  removeUser: adminOnly,
  addCredential: adminOnly,
  revokeCredential: adminOnly,
  updateUserPort: adminOnly,
  releaseVolume: adminOnly,
  updateVolumePolicies: adminOnly,
  adoptVolume: adminOnly,
  claimRestoredVolume: adminOnly,
  moveVolume: adminOnly,
  cancelVolumeMove: adminOnly,
  acquireVolumeHold: adminOnly,
  renewVolumeHold: adminOnly,
  releaseVolumeHold: adminOnly,
};

type Checks<R> = Omit<Policy<R>, 'pin'>;

function creation(kind: Subject['kind']): Checks<{ readonly spec?: object | undefined }> {
  return {
    check: (actor, request) =>
      authorizeCreate(actor, { kind, spec: required(request, 'spec') } as Subject),
  };
}

function onService(
  verb: 'run' | 'stop' | 'start' | 'restart' | 'promote',
): Checks<{ readonly serviceId: string }> {
  return { check: (actor, { serviceId }) => authorizeTarget(actor, verb, 'service', serviceId) };
}

function fileUpdate<K extends FileKind>(
  kind: K,
): Checks<{ readonly spec?: ConfigSpec | undefined } & Record<`${K}Id`, string>> {
  return {
    check: (actor, request) =>
      authorizeFileUpdate(actor, kind, request[`${kind}Id`], required(request, 'spec')),
    scan: (actor, request) => authorizeFileMove(actor, kind, request[`${kind}Id`], request.spec),
  };
}

function fileRemoval(kind: FileKind): Checks<RemoveRequest> {
  return {
    check: (actor, { id }) => authorizeTarget(actor, 'remove', kind, id),
    scan: (actor, { id }) => authorizeFileRemoval(actor, kind, id),
  };
}

function inStack(right: Right, verb: string): Checks<{ readonly name: string }> {
  return {
    check: ({ caller }, { name }) => requireRight(caller, right, name, `${verb} stack ${name}`),
    isStackOperation: true,
  };
}
