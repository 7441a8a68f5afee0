import type { ApiRouteConfig } from '../../../common/api/routes.ts';
import { invalid } from '../../../common/base/errors.ts';
import { quoted } from '../../../common/edge/routes/address.ts';
import type { JsonReader } from '../../../common/formats/json/reader.ts';
import { checkLimit, type Limit } from '../../../common/limits/limit.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { isPort } from '../../../common/net/port.ts';
import {
  type ReadTx,
  type RouteSettings,
  routeConfigOf,
  routeConfigSpec,
  routeSettingsOf,
} from '../../../manager/index.ts';
import type { UpdateRouteConfigRequest } from '../../../proto/gen/swarm/routes.ts';

type Key = Exclude<keyof ApiRouteConfig, 'Version'>;
type Read = (body: JsonReader, key: string) => unknown;

const list: Read = (body, key) => body.strings(key);
const flag: Read = (body, key) => body.boolean(key);
const port: Read = (body, key) => {
  const value = body.integer(key);
  return isPort(value) ? value : body.fail(key, 'a port from 1 to 65535');
};
/** Checked here too, because the field has 32 bits on its way to the leader. */
const upTo =
  (limit: Limit): Read =>
  (body, key) => {
    checkLimit(limit, key, body.count(key));
    return body.count(key);
  };
/** The reader's own error would quote the value, which may be a key. */
const text: Read = (body, key) => {
  if (typeof body.value(key) === 'string') return body.value(key);
  throw invalid(`invalid JSON: ${key} must be a string`);
};

const FIELDS: Readonly<Record<Key, readonly [keyof RouteSettings, Read]>> = {
  Constraints: ['constraints', list],
  HTTPPort: ['httpPort', port],
  HTTPSPort: ['httpsPort', port],
  OverridePublishedPorts: ['overridePublishedPorts', flag],
  TrustedProxies: ['trustedProxies', list],
  ProxyProtocol: ['proxyProtocol', flag],
  MaxHeaderBytes: ['maxHeaderBytes', upTo(ROUTE_LIMITS.headerBytes)],
  KeepAliveSeconds: ['keepAliveSeconds', upTo(ROUTE_LIMITS.keepAlive)],
  ACMEDirectory: ['directory', text],
  ACMETermsAgreed: ['termsAgreed', flag],
  ACMEEmail: ['email', text],
  ACMECA: ['caPem', text],
  ACMEProfile: ['profile', text],
  ACMEEABKeyID: ['eabKeyId', text],
  ACMEEABHMACKey: ['eabHmacKey', text],
};
const KEYS = Object.keys(FIELDS) as Key[];

export function routeConfigToApi(tx: ReadTx): ApiRouteConfig {
  const settings = routeSettingsOf(tx);
  const returned = KEYS.filter((key) => key !== 'ACMEEABHMACKey');
  return {
    Version: routeConfigOf(tx).meta?.specVersion?.index ?? 0,
    ...Object.fromEntries(returned.map((key) => [key, settings[FIELDS[key][0]] ?? 0])),
  } as ApiRouteConfig;
}

export function routeConfigFromApi(body: JsonReader): UpdateRouteConfigRequest {
  const unknown = body.names.find(
    (name) => ![...KEYS, 'Version'].some((key) => key.toLowerCase() === name.toLowerCase()),
  );
  if (unknown !== undefined)
    throw invalid(`unknown setting ${quoted(unknown)}: expected ${KEYS.join(', ')}`);
  const given = Object.entries(FIELDS).filter(([key]) => body.has(key));
  const patch = Object.fromEntries(given.map(([key, [field, read]]) => [field, read(body, key)]));
  const version = body.has('Version') ? body.count('Version') : undefined;
  return { spec: routeConfigSpec(patch), fields: Object.keys(patch), version };
}

/** For the audit record. Texts may hold credentials, so only the directory's host is recorded. */
export function describeRouteConfig(body: JsonReader): string {
  const describe = (key: Key): string => {
    const value = String(body.value(key));
    if (key === 'ACMEDirectory' && URL.canParse(value)) return `${key} ${new URL(value).host}`;
    return FIELDS[key][1] === text ? key : `${key} ${value || 'none'}`;
  };
  return KEYS.filter((key) => body.has(key))
    .map(describe)
    .join(', ');
}
