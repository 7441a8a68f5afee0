import { isAllowed, roleHas } from '../../../common/api/access/roles.ts';
import { failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import { normalizeHost } from '../../../common/edge/routes/address.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type {
  InternalRootResponse,
  RenewCertificateRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { Actor } from '../../admission/policy/authorize.ts';
import { lacksRight } from '../../admission/policy/refusals.ts';
import { type ControlContext, writeOnce } from '../../admission/write.ts';
import { owningStack } from '../../model/owners.ts';
import {
  hostSourceOf,
  servedCertificate,
} from '../../model/routes/certificates/host-certificate.ts';
import {
  acmeBlocker,
  certificateSourceOf,
  failureAt,
  INTERNAL_SOURCE,
  rejectionLimitEnd,
  retryAfterOf,
} from '../../model/routes/certificates/schedule.ts';
import { routesOfHost } from '../../model/routes/hosts.ts';
import type { ReadTx } from '../../store/types.ts';
import { internalCa } from './internal-ca.ts';
import { patchCertificate } from './records.ts';
import { earliestRenewalTime } from './renewal.ts';
import { x509Pki } from './x509-pki.ts';

export async function internalRoot({
  store,
  clock,
}: ControlContext): Promise<InternalRootResponse> {
  return { pem: (await internalCa({ store, clock, pki: x509Pki })).chainPem };
}

/** Starts a renewal, or ends a backoff. Throws SWM_NOT_FOUND and SWM_FAILED_PRECONDITION. */
export async function renewCertificate(
  context: ControlContext,
  request: RenewCertificateRequest,
): Promise<Record<string, never>> {
  const host = normalizeHost(request.host);
  await writeOnce(context, (tx) => {
    const source = certificateSourceOf(tx, host);
    if (!source) throw notRenewable(tx, host);
    if (source !== INTERNAL_SOURCE) checkAcmeRenewal(tx, host, source, context.clock.now());
    const failure = failureAt(source, tx.get('certificate', host));
    // A backoff applies only to the settings that it names.
    patchCertificate(tx, host, {
      renewalRequested: true,
      ...(failure && { failure: { ...failure, settings: '' } }),
    });
    return host;
  });
  return {};
}

/** Allows the deployers of every stack that has a route on the host. */
export function authorizeRenewal({ tx, caller }: Actor, request: RenewCertificateRequest): void {
  const host = normalizeHost(request.host);
  const stacks = routesOfHost(tx, host).map(({ service }) => owningStack('service', service));
  if (stacks.some((stack) => isAllowed(caller, 'deploy', stack))) return;
  if (stacks.length > 0 || !roleHas(caller.Role, 'deploy'))
    throw lacksRight(caller, 'deploy', `renew the certificate of ${host}`);
}

function checkAcmeRenewal(tx: ReadTx, host: string, directory: string, now: number): void {
  const blocker = acmeBlocker(tx, host);
  if (blocker) throw failedPrecondition(`cannot renew the certificate of ${host}: ${blocker}`);
  const refuseUntil = (time: number, cause: string): void => {
    if (time <= now) return;
    throw failedPrecondition(
      `cannot renew the certificate of ${host} before ${new Date(time).toISOString()}: ${cause}`,
      "This protects the CA's rate limits. Retries and renewals continue automatically.",
    );
  };
  const { rejectedOrders, earlyRenewals } = ROUTE_LIMITS;
  const record = tx.get('certificate', host);
  refuseUntil(retryAfterOf(tx, directory, record), 'the CA sent Retry-After');
  refuseUntil(
    rejectionLimitEnd(failureAt(directory, record)?.rejections ?? []),
    `the CA rejected ${rejectedOrders.max} orders within an hour`,
  );
  if (record?.issued?.source !== directory) return;
  refuseUntil(
    earliestRenewalTime(record, record.issued),
    `it was renewed early ${earlyRenewals.max} times within a week`,
  );
}

function notRenewable(tx: ReadTx, host: string): SwarmError {
  const routes = routesOfHost(tx, host);
  if (routes.length === 0)
    return new SwarmError('SWM_NOT_FOUND', `no route has the host ${host}`, {
      hint: 'List the hosts with `swarmctl cert ls`.',
    });
  const { cert, isKept } = hostSourceOf(tx, host, routes);
  if (isKept)
    return failedPrecondition(
      `${host} keeps the certificate of secret ${servedCertificate(tx, host)?.secret?.name}, which no route names`,
      `Add cert=SECRET or tls=acme to a route of ${host}.`,
    );
  if (!cert) return failedPrecondition(`${host} gets no certificate: its routes have tls=off`);
  return failedPrecondition(
    `the certificate of ${host} comes from secret ${cert.name}`,
    'Rotate the secret to replace it.',
  );
}
