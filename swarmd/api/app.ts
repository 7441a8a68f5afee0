import fastify, {
  type FastifyBaseLogger,
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
  LogController,
} from 'fastify';
import { roleHas } from '../../common/api/access/roles.ts';
import { abbreviate } from '../../common/base/abbreviate.ts';
import { invalid, isSwarmError, type SwarmError } from '../../common/base/errors.ts';
import { stringifyJson } from '../../common/formats/json/exact.ts';
import { REQUEST_LIMITS } from '../../common/limits/http.ts';
import { limitExceeded } from '../../common/limits/limit.ts';
import { withoutHiddenValues } from '../../common/workloads/hidden-values.ts';
import { callerOf } from './access/caller.ts';
import { localEngines } from './access/engines.ts';
import { guardRoutes } from './access/guard.ts';
import { checkManagerPreconditions } from './access/manager-precondition.ts';
import { auditRequests } from './audit/hook.ts';
import type { ApiComponents, RouteGroup } from './components.ts';
import { checkVersion, withoutVersion } from './http/api-version.ts';
import { httpErrorOf, notFoundHandler } from './http/errors.ts';
import { auditRoutes } from './routes/access/audit.ts';
import { ownerRoutes } from './routes/access/owners.ts';
import { userRoutes } from './routes/access/users.ts';
import { maintenanceRoutes } from './routes/cluster/maintenance.ts';
import { nodeRoutes } from './routes/cluster/nodes.ts';
import { swarmRoutes } from './routes/cluster/swarm.ts';
import { swarmBackupRoutes } from './routes/cluster/swarm-backup.ts';
import { archiveRoutes } from './routes/containers/archive.ts';
import { containerRoutes } from './routes/containers/containers.ts';
import { execRoutes } from './routes/containers/exec.ts';
import { containerStreamRoutes } from './routes/containers/streams.ts';
import { backupRunRoutes } from './routes/data/backup-runs.ts';
import { backupTargetRoutes } from './routes/data/backup-targets.ts';
import { backupRoutes } from './routes/data/backups.ts';
import { keptCopyRoutes } from './routes/data/kept-copies.ts';
import { volumeClaimRoutes } from './routes/data/volume-claims.ts';
import { volumeMoveRoutes } from './routes/data/volume-moves.ts';
import { volumePolicyRoutes } from './routes/data/volume-policies.ts';
import { volumePromotionRoutes } from './routes/data/volume-promotions.ts';
import { volumeRoutes } from './routes/data/volumes.ts';
import { alertRoutes } from './routes/health/alerts.ts';
import { findingRoutes } from './routes/health/findings.ts';
import { outcomeRoutes } from './routes/health/outcome.ts';
import { siteCheckRoutes } from './routes/health/site.ts';
import { buildRoutes } from './routes/images/build.ts';
import { distributionRoutes } from './routes/images/distribution.ts';
import { imageRoutes } from './routes/images/images.ts';
import { accessLogRoutes } from './routes/network/access-logs.ts';
import { httpRoutes } from './routes/network/http-routes.ts';
import { networkRoutes } from './routes/network/networks.ts';
import { portForwardRoutes } from './routes/network/port-forward.ts';
import { fileRotationRoutes } from './routes/services/file-rotation.ts';
import { jobRoutes } from './routes/services/jobs.ts';
import { serviceLogRoutes } from './routes/services/logs.ts';
import { serviceMetricsRoutes } from './routes/services/metrics.ts';
import { configRoutes, secretRoutes } from './routes/services/secrets.ts';
import { serviceRoutes } from './routes/services/services.ts';
import { taskRoutes } from './routes/services/tasks.ts';
import { stackCommandRoutes } from './routes/stacks/commands.ts';
import { stackLimitRoutes } from './routes/stacks/limits.ts';
import { stackRoutes } from './routes/stacks/stacks.ts';
import { stackUploadRoutes } from './routes/stacks/uploads.ts';
import { diskUsageRoutes } from './routes/system/disk-usage.ts';
import { eventRoutes } from './routes/system/events.ts';
import { pluginRoutes } from './routes/system/plugins.ts';
import { systemRoutes } from './routes/system/system.ts';
import { API_VERSION, ENGINE_VERSION } from './versions.ts';

const { path, queryParameters } = REQUEST_LIMITS;

export const ROUTE_GROUPS: readonly RouteGroup[] = [
  systemRoutes,
  diskUsageRoutes,
  eventRoutes,
  auditRoutes,
  swarmRoutes,
  swarmBackupRoutes,
  nodeRoutes,
  maintenanceRoutes,
  serviceRoutes,
  serviceLogRoutes,
  httpRoutes,
  accessLogRoutes,
  jobRoutes,
  stackCommandRoutes,
  stackLimitRoutes,
  serviceMetricsRoutes,
  stackRoutes,
  stackUploadRoutes,
  taskRoutes,
  findingRoutes,
  siteCheckRoutes,
  outcomeRoutes,
  alertRoutes,
  backupTargetRoutes,
  backupRoutes,
  backupRunRoutes,
  secretRoutes,
  configRoutes,
  fileRotationRoutes,
  userRoutes,
  networkRoutes,
  containerRoutes,
  containerStreamRoutes,
  execRoutes,
  portForwardRoutes,
  archiveRoutes,
  imageRoutes,
  buildRoutes,
  distributionRoutes,
  volumeRoutes,
  ownerRoutes,
  volumeClaimRoutes,
  volumePolicyRoutes,
  volumeMoveRoutes,
  volumePromotionRoutes,
  keptCopyRoutes,
  pluginRoutes,
];

/** Instead of the compilers of JSON schemas that fastify loads by default, which takes 20 ms of a start. */
const NO_SCHEMAS = { buildValidator: refuseSchema, buildSerializer: refuseSchema };

const JSON_TYPE = 'application/json';

/**
 * The Docker Engine API as a fastify instance; whoever calls it brings the sockets. `extend` adds
 * routes and hooks of the caller's, which see the same version prefixes, headers and errors.
 */
export function createApp(
  components: ApiComponents,
  extend: (app: FastifyInstance) => void = () => {},
): FastifyInstance {
  const app = emptyApp(components.logger.child({ module: 'api' }));
  checkManagerPreconditions(app, components);
  guardRoutes(app, components.node, localEngines(components.node, components.clusterVolumes));
  auditRequests(app, components);
  app.setNotFoundHandler(notFoundHandler);
  for (const group of ROUTE_GROUPS) group(app, components);
  extend(app);
  return app;
}

/** What every route of such an API has: version prefixes, headers, bodies and errors. */
export function emptyApp(loggerInstance: FastifyBaseLogger): FastifyInstance {
  const app: FastifyInstance = fastify({
    loggerInstance,
    logController: new LogController({ disableRequestLogging: true }),
    // A child logger per request costs more than adding `reqId` to the few lines that are logged.
    childLoggerFactory: (logger) => logger,
    exposeHeadRoutes: false,
    frameworkErrors: sendError,
    // An oversized URL is kept from the router, and refused by the first hook.
    rewriteUrl: ({ url = '/' }) => (urlLimitError(url) ? '/' : withoutVersion(url)),
    routerOptions: { ignoreTrailingSlash: true, maxParamLength: REQUEST_LIMITS.path.max },
    schemaController: { compilersFactory: NO_SCHEMAS },
  });
  // Callbacks, because an async hook costs every request a promise and a microtask.
  app.addHook('onRequest', (request, reply, done) => {
    reply.headers({
      'api-version': API_VERSION,
      'docker-experimental': 'false',
      ostype: 'linux',
      server: `Docker/${ENGINE_VERSION} (linux)`,
      'content-type': JSON_TYPE,
    });
    const oversized = urlLimitError(request.originalUrl);
    if (oversized) throw oversized;
    checkVersion(request);
    if (request.url.includes('%00')) throw invalid('a name in the URL contains a NUL byte');
    done();
  });
  app.addHook('onSend', (_request, reply, payload, done) => {
    if (payload === undefined || payload === null) reply.removeHeader('content-type');
    // Fastify adds a charset, and the CLI does not parse an error whose type has one.
    else if (String(reply.getHeader('content-type')).startsWith(JSON_TYPE)) {
      reply.header('content-type', JSON_TYPE);
    }
    done();
  });
  app.addHook('onResponse', (request, { statusCode, elapsedTime }, done) => {
    const { id: reqId, method } = request;
    const url = loggedUrl(request.url);
    request.log.debug({ reqId, method, url, statusCode, ms: Math.round(elapsedTime) }, 'answered');
    done();
  });
  // Bodies are read by the handlers: as JSON, as a tar, or not at all.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', (_request, _payload, done) => done(null));
  app.setReplySerializer((payload) => stringifyJson(payload));
  app.setErrorHandler(sendError);
  return app;
}

function sendError(error: unknown, request: FastifyRequest, reply: FastifyReply): void {
  const { status, ...body } = httpErrorOf(error);
  // A deployer's errors quote its own specs. An operator's rollback may quote a spec that it cannot read.
  const role = callerOf(request.raw)?.Role;
  if (role && !roleHas(role, 'deploy')) body.message = withoutHiddenValues(body.message);
  if (status >= 500) {
    request.log.warn(
      { reqId: request.id, err: loggedError(error) },
      `${request.method} ${loggedUrl(request.url)} failed`,
    );
  }
  // A buffer, because Fastify adds a charset to text, and router errors bypass the `onSend` hook.
  void reply
    .code(status)
    .header('content-type', JSON_TYPE)
    .send(Buffer.from(JSON.stringify(body)));
}

/** Without the query, which may hold build arguments or, from dockerode, a container's environment. */
export function loggedUrl(url: string): string {
  return abbreviate(url.split('?', 1)[0] as string, REQUEST_LIMITS.path.max);
}

function refuseSchema(): never {
  throw new Error('routes of this API have no schemas');
}

/** Errors of the catalogue explain themselves; only of a fault of ours the stack is worth its lines. */
function loggedError(error: unknown): unknown {
  const isExpected = isSwarmError(error) && error.code !== 'SWM_INTERNAL';
  return isExpected ? error.message : error;
}

/** The error for a URL that is too big to route and parse. */
function urlLimitError(url: string): SwarmError | undefined {
  if (url.length <= path.max) return undefined;
  const queryAt = url.indexOf('?');
  const pathLength = queryAt < 0 ? url.length : queryAt;
  if (pathLength > path.max) return limitExceeded(path, 'path', pathLength);
  let count = 1;
  for (let at = pathLength; at < url.length; at++) if (url[at] === '&') count++;
  return count > queryParameters.max ? limitExceeded(queryParameters, 'query', count) : undefined;
}
