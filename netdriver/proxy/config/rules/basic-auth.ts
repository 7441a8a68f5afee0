import { hashCostMs, parseHtpasswd } from '../../../../common/edge/routes/htpasswd.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { digest, respond, section, word } from '../syntax.ts';

/** Hashing stalls all routes, so accepted credentials are cached, and other attempts are throttled. */
export const AUTH_TABLES = [
  section('backend credentials', ['stick-table type binary len 32 size 10k expire 10m']),
  section('backend logins', [
    'stick-table type binary len 32 size 10k expire 20s store http_req_rate(10s)',
  ]),
];

function userlistName(htpasswd: string): string {
  return `users_${digest(htpasswd)}`;
}

/** Throws if `htpasswd` is invalid. */
export function userlistSection(htpasswd: string): string {
  const users = parseHtpasswd(htpasswd).map(
    ({ user, hash }) => `user ${word(user)} password ${word(hash)}`,
  );
  return section(`userlist ${userlistName(htpasswd)}`, users);
}

export function basicAuthRules(htpasswd: string, realm: string): string[] {
  const userlist = userlistName(htpasswd);
  const costMs = Math.max(...parseHtpasswd(htpasswd).map(({ hash }) => hashCostMs(hash)));
  const maxAttempts = Math.ceil(ROUTE_LIMITS.loginCost.max / costMs);
  return [
    'http-request set-var(req.credentials) req.fhdr(authorization)',
    `http-request set-var(req.credentials) str(${userlist}),concat(,req.credentials),sha2(256)`,
    'acl has_credentials req.fhdr_cnt(authorization) eq 1',
    'acl cached var(req.credentials),in_table(credentials) -m bool',
    `http-request auth realm ${word(realm)} unless has_credentials`,
    `http-request track-sc1 str(${userlist}),concat(,txn.client),sha2(256) table logins unless cached`,
    `${respond(429)} if { sc1_http_req_rate gt ${maxAttempts} }`,
    `http-request auth realm ${word(realm)} unless cached || { http_auth(${userlist}) }`,
    'http-request track-sc0 var(req.credentials) table credentials',
  ];
}
