import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import type { HostRoute } from '../../../../proto/gen/swarm/routes.ts';
import { companionName, FALLBACK_SERVER } from '../companions.ts';
import { FILES, respond, section, when, withLua } from '../syntax.ts';
import { targetsOf } from '../targets.ts';
import type { ProxyEnvironment } from '../types.ts';
import { TABLES } from './sampling.ts';

// HAProxy runs no rules when it redispatches, and an empty backend answers 503 at once. So a backend
// has a backup server that leads back into the worker, where a request can wait or change its version.

const HOLD_MS = ROUTE_LIMITS.holdTime.max * 1000;
const RETRY_AFTER_SECONDS = 10;
/** A second apart: enough for a slow task with a small listen backlog to accept all held requests. */
const CONNECT_RETRIES = 120;

/** Tells the fallback frontend the route, without a header that tasks would see. */
export const FALLBACK_ROUTE_RULE = 'unique-id-format %[var(txn.backend)]';

/** For a Unix socket: without IP addresses the PROXY header is LOCAL, whose unique ID HAProxy 2.6 ignores. */
export const FALLBACK_ADDRESS_RULES = ['src', 'dst'].map(
  (end) => `tcp-request connection set-${end} ipv4(0.0.0.0)`,
);

/** Unlike nbsrv, this ignores the backup server, which alone has a connection limit. */
function hasTask(backendName: string): string {
  return `{ be_conn_free(${backendName}) lt 0 }`;
}

/** Lua has no way to wait for a server, so a held request polls: the later in line, the less often. */
export function holdScript(directory: string): string {
  return `local signal = assert(io.open("${directory}/${FILES.held}", "r+"))
local signalled = {}
local unwakeable = assert(io.open("${directory}/${FILES.unwakeable}", "r"))
unwakeable:setvbuf("no")
local listed, read_at = "", 0

-- The daemon lists the routes whose service nothing will start, for lack of a leader.
local function is_unwakeable(txn, backends)
  local now = txn.f:date(0, "ms")
  if math.abs(now - read_at) >= 100 then
    unwakeable:seek("set")
    listed, read_at = unwakeable:read("a") or "", now
  end
  return listed:find(backends:match("[^,]+"), 1, true)
end

local function has_task(txn, backends)
  for name in backends:gmatch("[^,]+") do
    if txn.f:be_conn_free(name) < 0 then return true end
  end
end

core.register_action("hold", { "http-req" }, function(txn, backends)
  local started, position = txn.f:date(0, "ms"), math.max(0, txn:get_var("req.position") or 0)
  if math.abs(started - (signalled[backends] or 0)) >= 1000 then
    signalled[backends] = started
    signal:seek("set")
    signal:write("1")
    signal:flush()
  end
  local waited = 0
  -- Never 0, at which HAProxy 3.0 spins until its watchdog kills it.
  local function sleep(ms)
    core.msleep(ms)
    waited = waited + ms
  end
  repeat
    sleep(10 + position // 2 + waited // 100)
    if has_task(txn, backends) then
      -- A burst would overflow the task's listen backlog, and its retries would stay in step.
      sleep(1 + position * 5 % 1000)
      if has_task(txn, backends) then
        txn:set_var("req.released", true)
        return
      end
    end
  until waited >= ${HOLD_MS} or is_unwakeable(txn, backends)
end, 1)
`;
}

export function holdGlobals(directory: string): string[] {
  return withLua(`lua-load-per-thread ${directory}/${FILES.hold}`);
}

export function fallbackFrontend(
  { fallbackBind, maxConnections }: ProxyEnvironment,
  clientTimeoutMs: number,
): string {
  // A held request takes two connections, and other routes must keep half of them.
  const maxHeld = Math.min(ROUTE_LIMITS.heldPerNode.max, Math.floor(maxConnections / 4));
  return section('frontend fallback', [
    `bind ${fallbackBind} accept-proxy`,
    `timeout client ${clientTimeoutMs}`,
    `http-request set-var(req.gone) str(/released),table_conn_cur(${TABLES.holds})`,
    `http-request set-var(req.may_wait) bool(1) if { fe_conn,sub(req.gone) le ${maxHeld} }`,
    `use_backend ${companionName('%[fc_pp_unique_id]', 'fallback')}`,
  ]);
}

export function fallbackServer(source: HostRoute, { fallbackTarget }: ProxyEnvironment): string {
  const protocol = targetsOf(source).some((one) => one.protocol === 'h2c') ? ' proto h2' : '';
  return `server ${FALLBACK_SERVER} ${fallbackTarget}${protocol} backup maxconn 1000000 max-reuse 0 send-proxy-v2 proxy-v2-options unique-id`;
}

/** The route's timeout starts after the wait, in the fallback backend. */
export function holdTimeoutRule(backendName: string, timeoutMs: number): string {
  return `http-request set-timeout server ${timeoutMs + 2 * HOLD_MS} unless ${hasTask(backendName)}`;
}

/** The rules of the fallback backend that has the tasks of the backends `versions`. */
export function fallbackRules(versions: readonly string[], source: HostRoute): string[] {
  const refusal =
    respond(503) + (source.holdsRequests ? ` hdr retry-after ${RETRY_AFTER_SECONDS}` : '');
  const { heldPerService } = ROUTE_LIMITS;
  const [arrived, released] = [`str(${source.serviceId})`, `str(${source.serviceId}/released)`];
  return [
    // Its servers have no health checks, and round robin would try those of a dead version in a row.
    'balance random(1)',
    `retries ${CONNECT_RETRIES}`,
    'retry-on conn-failure',
    'http-reuse never',
    `http-request set-var(req.released) bool(1) if ${versions.map(hasTask).join(' || ')}`,
    'acl released var(req.released) -m found',
    // A request counts until it ends, so the held ones are the arrived minus the released.
    ...when(
      source.holdsRequests,
      `http-request track-sc0 ${arrived} table ${TABLES.holds}`,
      `http-request set-var(req.gone) ${released},table_conn_cur(${TABLES.holds})`,
      'http-request set-var(req.position) sc0_conn_cur,sub(req.gone),sub(1)',
      ...withLua(
        `http-request lua.hold ${versions.join(',')} if !released { var(req.position) -m int lt ${heldPerService.max} } { var(req.may_wait) -m found }`,
      ),
      `http-request track-sc1 ${released} table ${TABLES.holds}`,
    ),
    `http-request track-sc2 str(/released) table ${TABLES.holds}`,
    `${refusal} unless released`,
  ];
}
