import { respond } from './syntax.ts';
import type { HaproxyVersion } from './types.ts';
import { supports } from './version.ts';

/** HAProxy's rules see only the first buffer of a body. This filter counts one of unknown length. */
export const MAX_BODY_FILTER = `local MaxBody = { id = "max-body", flags = filter.FLT_CFG_FL_HTX }
MaxBody.__index = MaxBody

function MaxBody:new()
  return setmetatable({}, MaxBody)
end

function MaxBody:http_headers(txn, message)
  if message:is_resp() then
    -- What follows a WebSocket handshake is not a body.
    if txn.f:status() == 101 then self.left = nil end
    return
  end
  self.left = txn:get_var("txn.max_body")
  if self.left then filter.register_data_filter(self, message.channel) end
end

function MaxBody:http_payload(txn, message)
  if not self.left then return end
  self.left = self.left - #(message:body() or "")
  if self.left >= 0 then return end
  txn:set_var("txn.too_large", true)
  -- HAProxy ignores filter.ERROR here, and loses the reply of txn:done.
  error("the request exceeds max-body", 0)
end

core.register_filter("max_body", MaxBody, function(class) return class end)
`;

export function maxBodyRules(maxBytes: number, version: HaproxyVersion): string[] {
  if (maxBytes === 0) return [];
  const hasLength = '{ req.hdr(content-length) -m found }';
  const declared = `${respond(413)} if { req.hdr_val(content-length) gt ${maxBytes} }`;
  if (supports(version, 'luaFilters')) {
    return [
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
