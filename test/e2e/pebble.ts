// @needs pebble pebble-challtestsrv

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { tlsFiles } from '../support/tls-files.ts';
import { PINNED, programPath } from '../support/tools.ts';
import { CLIENT_ADDRESS, converges, inUrl, type Lab } from './lab.ts';

const ORIGIN = `https://${inUrl(CLIENT_ADDRESS)}`;
/** Both servers end when standard input closes. */
const RUN = `
  "$0" -dnsserver 127.0.0.1:8053 -management 127.0.0.1:8055 -defaultIPv4 '' -defaultIPv6 '' \\
    -http01 '' -https01 '' -tlsalpn01 '' -doh '' & dns=$!
  PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=15 "$1" -strict -config "$2" -dnsserver 127.0.0.1:8053 & ca=$!
  read -r _; kill $dns $ca`;

export interface Pebble {
  readonly directory: string;
  /** Files on the lab's first host: the directory's CA, and the HMAC key of the EAB key ID `lab`. */
  readonly caFile: string;
  readonly hmacKeyFile: string;
  /** A file on the client: the root of the issued certificates. */
  readonly rootFile: string;
  /** The number of matching lines in Pebble's log. */
  count(pattern: RegExp): number;
  setAddress(name: string, address: string): Promise<void>;
  stop(): Promise<void>;
}

/** Starts the test CA and its DNS server on the lab's client. It has the profiles `long` and `short`. */
export async function startPebble(lab: Lab): Promise<Pebble> {
  const dir = lab.file(lab.manager, 'run/pebble');
  await mkdir(dir, { recursive: true });
  await tlsFiles(dir, CLIENT_ADDRESS);
  const hmacKey = randomBytes(32).toString('base64url');
  await writeFile(`${dir}/hmac`, `${hmacKey}\n`);
  const pebble = {
    listenAddress: ':14000',
    managementListenAddress: ':15000',
    certificate: `${dir}/cert.pem`,
    privateKey: `${dir}/key.pem`,
    httpPort: 80,
    retryAfter: { authz: 1, order: 1 },
    externalAccountBindingRequired: true,
    externalAccountMACKeys: { lab: hmacKey },
    profiles: { long: { validityPeriod: 90 * 86_400 }, short: { validityPeriod: 80 } },
  };
  await writeFile(`${dir}/config.json`, JSON.stringify({ pebble }));
  const programs = ['pebble-challtestsrv', 'pebble'].map((name) => programPath(name, PINNED));
  const servers = lab.talkAsClient('sh', '-c', RUN, ...programs, `${dir}/config.json`);
  const curl = (...args: string[]) =>
    converges(async () => {
      const { code, stderr } = await lab.client('curl', '-gfsS', '--noproxy', '*', ...args);
      assert.equal(code, 0, `${stderr}\n${servers.output}`);
    });
  await curl('--cacert', `${dir}/ca.pem`, '-o', `${dir}/root.pem`, `${ORIGIN}:15000/roots/0`);
  return {
    directory: `${ORIGIN}:14000/dir`,
    caFile: '/run/pebble/ca.pem',
    hmacKeyFile: '/run/pebble/hmac',
    rootFile: `${dir}/root.pem`,
    count: (pattern) => servers.output.split('\n').filter((line) => pattern.test(line)).length,
    async setAddress(host, address) {
      const body = JSON.stringify({ host, addresses: [address] });
      for (const verb of ['clear', 'add'])
        await curl('-d', body, `http://127.0.0.1:8055/${verb}-${isIPv6(address) ? 'aaaa' : 'a'}`);
    },
    async stop() {
      servers.end();
      await servers.ended();
    },
  };
}
