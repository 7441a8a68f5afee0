import { parseHtpasswd } from '../../../common/routes/htpasswd.ts';
import { section, word } from './syntax.ts';

/** Digests of accepted credentials, until the next reload: bcrypt on every request would stall all routes. */
export const CREDENTIAL_CACHE = section('backend credentials', [
  'stick-table type binary len 32 size 10k expire 10m',
]);

/** Throws if `htpasswd` is invalid. */
export function userlistSection(backendName: string, htpasswd: string): string {
  const users = parseHtpasswd(htpasswd).map(
    ({ user, hash }) => `user ${word(user)} password ${word(hash)}`,
  );
  return section(`userlist ${backendName}`, users);
}

export function basicAuthRules(backendName: string, realm: string): string[] {
  return [
    'http-request set-var(req.credentials) req.fhdr(authorization)',
    `http-request set-var(req.credentials) str(${backendName}),concat(,req.credentials),sha2(256)`,
    'acl has_credentials req.fhdr_cnt(authorization) eq 1',
    'acl authenticated var(req.credentials),in_table(credentials) -m bool',
    `acl authenticated http_auth(${backendName})`,
    `http-request auth realm ${word(realm)} unless has_credentials authenticated`,
    'http-request track-sc0 var(req.credentials) table credentials',
  ];
}
