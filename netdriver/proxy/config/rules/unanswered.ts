import type { Route } from '../../../../common/edge/routes/route.ts';
import { FILES, withLua } from '../syntax.ts';

const REPEATABLE = '{ method GET HEAD OPTIONS }';
/** HAProxy's timers and its wall clock differ by rounding. */
const CLOCK_MARGIN_MS = 5;

/**
 * If a task closes without a response, and a connection was reused, HAProxy logs nothing and closes
 * too, or sends REFUSED_STREAM. Clients then repeat even a POST. No option changes that, and only
 * Lua can reply this early.
 */
export const UNANSWERED_SCRIPT = `core.register_action("unanswered", { "tcp-res" }, function(txn)
  -- The client has gone. HAProxy 2.4 cannot tell.
  if txn.req.may_recv and not txn.req:may_recv() then return act.CONTINUE end
  local elapsed = txn.f:date(0, "ms") - txn:get_var("txn.started")
  local timed_out = elapsed + ${CLOCK_MARGIN_MS} >= txn.f:cur_server_timeout()
  txn:done(txn:reply({
    status = timed_out and 504 or 502,
    headers = { ["content-type"] = { "text/plain" } },
    body = timed_out and "504 Gateway Timeout\\n" or "502 Bad Gateway\\n",
  }))
end)
`;

/** A task may have acted on a request that it did not answer. Lua runs only for such a request. */
export function unansweredRules(route: Route): string[] {
  const noRetry = `http-request disable-l7-retry unless ${REPEATABLE}`;
  // HAProxy never frees a stream that has a filter after such a reply.
  if (route.maxBodyBytes > 0) return [noRetry];
  return [
    noRetry,
    ...withLua(
      `http-request set-var(txn.started) date(0,ms) unless ${REPEATABLE}`,
      // The maximum: the server timeout ends the wait.
      'tcp-response inspect-delay 24d',
      'tcp-response content lua.unanswered if { var(txn.started) -m found } !{ status gt 0 }',
    ),
  ];
}

export function unansweredGlobals(directory: string): string[] {
  return withLua(`lua-load-per-thread ${directory}/${FILES.unanswered}`);
}
