import fastify, {
  type FastifyBaseLogger,
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
  LogController,
} from 'fastify';
import { abbreviate } from '../../common/abbreviate.ts';
import { roleHas } from '../../common/access.ts';
import { stringifyJson } from '../../common/docker/exact-json.ts';
import { withoutHiddenValues } from '../../common/docker/hidden-values.ts';
import { invalid, isSwarmError } from '../../common/errors.ts';
import { REQUEST_LIMITS } from '../../common/limits/http.ts';
import { callerOf } from './access/caller.ts';
import { localEngines } from './access/engines.ts';
import { guardRoutes } from './access/guard.ts';
import { checkManagerPreconditions } from './access/manager-precondition.ts';
import { auditRequests } from './audit/hook.ts';
import type { ApiComponents, RouteGroup } from './components.ts';
import { checkVersion, withoutVersion } from './http/api-version.ts';
import { httpErrorOf } from './http/errors.ts';
import { urlLimitError } from './http/url-limits.ts';
import { notFoundHandler } from './not-found.ts';
import { accessLogRoutes } from './routes/access-logs.ts';
import { alertRoutes } from './routes/alerts.ts';
import { archiveRoutes } from './routes/archive.ts';
import { auditRoutes } from './routes/audit.ts';
import { backupRunRoutes } from './routes/backup-runs.ts';
import { backupTargetRoutes } from './routes/backup-targets.ts';
import { backupRoutes } from './routes/backups.ts';
import { buildRoutes } from './routes/build.ts';
import { containerStreamRoutes } from './routes/container-streams.ts';
import { containerRoutes } from './routes/containers.ts';
import { diskUsageRoutes } from './routes/disk-usage.ts';
import { distributionRoutes } from './routes/distribution.ts';
import { eventRoutes } from './routes/events.ts';
import { execRoutes } from './routes/exec.ts';
import { fileRotationRoutes } from './routes/file-rotation.ts';
import { findingRoutes } from './routes/findings.ts';
import { httpRoutes } from './routes/http-routes.ts';
import { imageRoutes } from './routes/images.ts';
import { jobRoutes } from './routes/jobs.ts';
import { maintenanceRoutes } from './routes/maintenance.ts';
import { networkRoutes } from './routes/networks.ts';
import { nodeRoutes } from './routes/nodes.ts';
import { ownerRoutes } from './routes/owners.ts';
import { pluginRoutes } from './routes/plugins.ts';
import { portForwardRoutes } from './routes/port-forward.ts';
import { configRoutes, secretRoutes } from './routes/secrets.ts';
import { serviceLogRoutes } from './routes/service-logs.ts';
import { serviceMetricsRoutes } from './routes/service-metrics.ts';
import { serviceRoutes } from './routes/services.ts';
import { stackCommandRoutes } from './routes/stack-commands.ts';
import { stackLimitRoutes } from './routes/stack-limits.ts';
import { stackUploadRoutes } from './routes/stack-uploads.ts';
import { stackRoutes } from './routes/stacks.ts';
import { swarmRoutes } from './routes/swarm.ts';
import { swarmBackupRoutes } from './routes/swarm-backup.ts';
import { swarmRecoveryRoutes } from './routes/swarm-recovery.ts';
import { systemRoutes } from './routes/system.ts';
import { taskRoutes } from './routes/tasks.ts';
import { userRoutes } from './routes/users.ts';
import { volumeClaimRoutes } from './routes/volume-claims.ts';
import { volumeMoveRoutes } from './routes/volume-moves.ts';
import { volumePolicyRoutes } from './routes/volume-policies.ts';
import { volumePromotionRoutes } from './routes/volume-promotions.ts';
import { volumeRoutes } from './routes/volumes.ts';
import { API_VERSION, ENGINE_VERSION } from './versions.ts';

export const ROUTE_GROUPS: readonly RouteGroup[] = [
  systemRoutes,
  diskUsageRoutes,
  eventRoutes,
  auditRoutes,
  swarmRoutes,
  swarmBackupRoutes,
  swarmRecoveryRoutes,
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
