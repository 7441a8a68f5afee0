import { parseHtpasswd } from '../../../common/routes/htpasswd.ts';
import { digest, section, word } from './syntax.ts';

/** Digests of accepted credentials, until the next reload: bcrypt on every request would stall all routes. */
export const CREDENTIAL_CACHE = section('backend credentials', [
  'stick-table type binary len 32 size 10k expire 10m',
]);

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
  return [
    'http-request set-var(req.credentials) req.fhdr(authorization)',
    `http-request set-var(req.credentials) str(${userlist}),concat(,req.credentials),sha2(256)`,
    'acl has_credentials req.fhdr_cnt(authorization) eq 1',
    'acl authenticated var(req.credentials),in_table(credentials) -m bool',
    `acl authenticated http_auth(${userlist})`,
    `http-request auth realm ${word(realm)} unless has_credentials authenticated`,
    'http-request track-sc0 var(req.credentials) table credentials',
  ];
}
