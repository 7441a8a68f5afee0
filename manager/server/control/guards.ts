// The checks that a manager makes before it forwards a request to a leader of an older release, which
// would accept the request and drop the fields that it does not know.

import { hasAllowList } from '../../../common/edge/allow-lists.ts';
import { ALLOW_LABEL } from '../../../common/workloads/labels/allow-label.ts';
import { isNoPolicy, SERVICE_POLICIES } from '../../../common/workloads/policies/labels.ts';
import type {
  CreateConfigRequest,
  CreateServiceRequest,
  DeployStackRequest,
  UpdateClusterRequest,
  UpdateNodeRequest,
  UpdateServiceRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { checkFeatures, checkPromotion, requireLevel } from '../../admission/feature-gate.ts';
import { ALLOW_LISTS, POLICY_FEATURES, ROUTES } from '../../admission/features.ts';
import { required } from '../../admission/required.ts';
import { routesLabelOf } from '../../admission/routes/derive.ts';
import { requireHandovers } from '../../admission/routes/handovers.ts';
import { policyLabelOf } from '../../admission/service/policies.ts';
import { ADOPTION } from '../../data/records/operations.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { emptyObject } from '../../store/kinds.ts';
import type { FileKind, Kind, ObjectTypes, ReadTx } from '../../store/types.ts';
import { refuseRotatedName } from '../../workloads/secrets/operations.ts';

export type Guard<Request> = (tx: ReadTx, request: Request) => void;

interface WithSpec {
  readonly spec?: object | undefined;
}

/** For an operation that every release handles alike. */
export const none: Guard<unknown> = () => undefined;

/** For an operation that was added at feature level `level`. */
export function since(level: number): Guard<unknown> {
  return (tx) => requireLevel(tx, { name: 'this operation', level, scope: 'managers' });
}

export const adoption: Guard<unknown> = (tx) => requireLevel(tx, ADOPTION);

export function newSpec(kind: Kind): Guard<WithSpec> {
  return (tx, request) => checkSpec(tx, kind, '', request);
}

export function newFile(kind: FileKind): Guard<CreateConfigRequest> {
  return (tx, request) => {
    checkSpec(tx, kind, '', request);
    refuseRotatedName(tx, kind, required(request, 'spec'));
  };
}

export function changedSpec<K extends Kind>(kind: K): Guard<WithSpec & Record<`${K}Id`, string>> {
  return (tx, request) => checkSpec(tx, kind, request[`${kind}Id`], request);
}

export function newService(tx: ReadTx, request: CreateServiceRequest): void {
  if (request.takesRoutes) requireHandovers(tx);
  checkSpec(tx, 'service', '', request);
  checkLabels(tx, request.spec);
}

export function changedService(tx: ReadTx, request: UpdateServiceRequest): void {
  if (request.takesRoutes) requireHandovers(tx);
  checkSpec(tx, 'service', request.serviceId, request);
  checkLabels(tx, request.spec);
}

export function deploy(tx: ReadTx, request: DeployStackRequest): void {
  if (request.skipsResponseCheck)
    checkSpec(tx, 'stack', '', { spec: { skipsResponseCheck: true } });
  if (request.takesRoutes) requireHandovers(tx);
  since(request.model?.services.some(({ isOnDemand }) => isOnDemand) ? 3 : 2)(tx, request);
  for (const { spec } of request.model?.services ?? []) checkLabels(tx, spec);
}

/** An older leader would drop the grants. */
export function userSpec(tx: ReadTx, request: WithSpec & { readonly userId?: string }): void {
  since(2)(tx, request);
  checkSpec(tx, 'user', request.userId ?? '', request);
}

export function changedNode(tx: ReadTx, request: UpdateNodeRequest): void {
  checkSpec(tx, 'node', request.nodeId, request);
  const node = tx.get('node', request.nodeId);
  if (node) checkPromotion(tx, node, required(request, 'spec'));
}

export function changedCluster(tx: ReadTx, request: UpdateClusterRequest): void {
  const [cluster] = tx.all('cluster');
  checkSpec(tx, 'cluster', cluster?.id ?? '', request);
}

function checkSpec<K extends Kind>(tx: ReadTx, kind: K, id: string, { spec }: WithSpec): void {
  const before = tx.get(kind, id);
  const after = { ...(before ?? emptyObject(kind, id)), spec } as ObjectTypes[K];
  checkFeatures(tx, kind, { before, after });
}

/** An older leader would store these labels as plain text, and drop the allow lists of a stack's ports. */
function checkLabels(tx: ReadTx, spec: ServiceSpec | undefined): void {
  const stored = () => tx.find('service', { name: nameOf(spec) })[0]?.spec;
  const routes = routesLabelOf(spec);
  if (routes && routes !== routesLabelOf(stored())) requireLevel(tx, ROUTES);
  if (hasAllowLists(spec) && !hasAllowLists(stored())) requireLevel(tx, ALLOW_LISTS);
  for (const name of SERVICE_POLICIES) {
    const label = policyLabelOf(spec, name);
    if (!isNoPolicy(label) && label !== policyLabelOf(stored(), name))
      requireLevel(tx, POLICY_FEATURES[name]);
  }
}

function hasAllowLists(spec: ServiceSpec | undefined): boolean {
  return Boolean(
    spec?.annotations?.labels[ALLOW_LABEL] || spec?.endpoint?.ports.some(hasAllowList),
  );
}
