import { respond, when } from '../syntax.ts';
import type { HaproxyVersion } from '../types.ts';
import { supports } from '../version.ts';

const LINGER_MS = 5_000;

/** HAProxy's rules see only the first buffer of a body. This filter counts one of unknown length. */
export const MAX_BODY_SCRIPT = `local MaxBody = { id = "max-body", flags = filter.FLT_CFG_FL_HTX }
MaxBody.__index = MaxBody

function MaxBody:new()
  return setmetatable({}, MaxBody)
end

function MaxBody:http_headers(txn, message)
  if not message:is_resp() and not (message:eom() and txn.f:req_body_len() == 0) then
    self.left = txn:get_var("txn.max_body")
  end
  -- Also for the response, which HAProxy 3.0 stalls if only the request is filtered.
  if self.left then filter.register_data_filter(self, message.channel) end
  -- What follows a WebSocket handshake is not a body.
  if message:is_resp() and txn.f:status() == 101 then self.left = nil end
end

function MaxBody:http_payload(txn, message)
  if not self.left or message:is_resp() then return end
  local size = #(message:body() or "")
  self.left = self.left - size
  if self.left >= 0 then return end
  -- An unread upload is reset, and its sender misses the reply. So discard the rest for a while.
  local now = txn.f:date(0, "ms")
  self.deadline = self.deadline or now + ${LINGER_MS}
  if now < self.deadline and not message:eom() then
    -- The byte that is held back keeps the task from seeing the end of the body.
    if size > 1 then message:remove(1, size - 1) end
    filter.wake_time(self.deadline - now)
    return 0
  end
  txn:set_var("txn.too_large", true)
  -- HAProxy ignores filter.ERROR here, and loses the reply of txn:done.
  error("the request exceeds max-body", 0)
end

core.register_filter("max_body", MaxBody, function(class) return class end)

core.register_service("too_large", "http", function(applet)
  local body = "413 Content Too Large\\n"
  applet:set_status(413)
  applet:add_header("content-type", "text/plain")
  applet:add_header("content-length", #body)
  applet:start_response()
  applet:send(body)
  for _ = 1, 1024 do
    if #applet:receive(16384) == 0 then break end
  end
end)
`;

export function maxBodyRules(maxBytes: number, version: HaproxyVersion): string[] {
  if (maxBytes === 0) return [];
  const hasLength = '{ req.hdr(content-length) -m found }';
  const isTooLarge = `{ req.hdr_val(content-length) gt ${maxBytes} }`;
  const declared = `${respond(413)} if ${isTooLarge}`;
  if (supports(version, 'luaFilters')) {
    return [
      // Older versions reset an unread upload, and the client misses the reply: discard up to 16 MiB.
      ...when(
        !supports(version, 'requestDraining'),
        `http-request use-service lua.too_large if ${isTooLarge} !{ req.hdr(expect) -m found }`,
      ),
      declared,
      'filter lua.max_body',
      // A filter's error is a 400, whose default page would contradict the corrected status.
      'http-error status 400',
      'http-after-response set-status 413 if { var(txn.too_large) -m found }',
      `http-request set-var(txn.max_body) int(${maxBytes}) unless ${hasLength}`,
    ];
  }
  return [
    declared,
    `http-request wait-for-body time 30s at-least 1 unless ${hasLength} || { req.hdr(upgrade) -m found }`,
    `${respond(411)} if { req.hdr(transfer-encoding) -m found } || !${hasLength} { req.body_len gt 0 }`,
  ];
}
