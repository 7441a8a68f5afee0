import { X509Certificate } from 'node:crypto';
import { invalid } from '../../../common/base/errors.ts';
import { MIN_HEADER_BYTES } from '../../../common/edge/routes/entry-settings.ts';
import { expected, portOf, sourceRangeOf } from '../../../common/edge/routes/values.ts';
import { normalizePem, splitPemBundle } from '../../../common/formats/pem.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import {
  AcmeSpec,
  EntryListeners,
  type RouteConfigSpec,
  type UpdateRouteConfigRequest,
} from '../../../proto/gen/swarm/routes.ts';
import { formatConstraint, parseConstraints } from '../../model/nodes/constraint.ts';
import { unknownAttributes, unknownAttributeText } from '../../model/nodes/unknown-attributes.ts';
import {
  acmeSpecOf,
  DEFAULT_ACME,
  entryListenersOf,
  routeConfigOf,
} from '../../model/routes/config.ts';
import type { ReadTx } from '../../store/types.ts';

/** The fields of `RouteConfigSpec`, flattened. */
export type RouteSettings = EntryListeners & AcmeSpec & Pick<RouteConfigSpec, 'constraints'>;

/** Each validates a field, and returns its normal form. */
const NORMALIZERS: {
  readonly [K in keyof Required<RouteSettings>]: (value: RouteSettings[K]) => RouteSettings[K];
} = {
  constraints: constraintsOf,
  httpPort: (port) => portOf(`${port}`),
  httpsPort: (port) => portOf(`${port}`),
  trustedProxies: trustedProxiesOf,
  proxyProtocol: Boolean,
  overridePublishedPorts: Boolean,
  maxHeaderBytes: (bytes = 0) => {
    checkLimit(ROUTE_LIMITS.headerBytes, 'MaxHeaderBytes', bytes);
    if (bytes === 0 || bytes >= MIN_HEADER_BYTES) return bytes || undefined;
    throw expected(
      'the header size',
      `${bytes}`,
      `at least ${MIN_HEADER_BYTES} bytes, such as 64k`,
    );
  },
  keepAliveSeconds: (seconds = 0) => {
    checkLimit(ROUTE_LIMITS.keepAlive, 'KeepAliveSeconds', seconds);
    return seconds || undefined;
  },
  directory: directoryOf,
  termsAgreed: Boolean,
  email: matching(
    'ACME email',
    /^[\w.+=!$&'*~-]+@[a-z\d-]+(\.[a-z\d-]+)+$/i,
    'one address such as admin@example.com',
  ),
  caPem: caOf,
  profile: matching('ACME profile', /^[\w.-]+$/, 'a name such as shortlived'),
  eabKeyId: matching('EAB key ID', /^[!-~]+$/, 'ASCII without spaces'),
  eabHmacKey: hmacKeyOf,
};

export function routeSettingsOf(tx: ReadTx): RouteSettings {
  return {
    constraints: routeConfigOf(tx).spec?.constraints ?? [],
    ...entryListenersOf(tx),
    ...acmeSpecOf(tx),
  };
}

export function routeConfigSpec(settings: Partial<RouteSettings>): RouteConfigSpec {
  return {
    constraints: settings.constraints ?? [],
    listeners: EntryListeners.fromPartial(settings),
    acme: AcmeSpec.fromPartial(settings),
  };
}

/** The fields that a request sets. Throws SWM_INVALID_ARGUMENT. */
export function patchOf({ spec, fields }: UpdateRouteConfigRequest): Partial<RouteSettings> {
  const given = {
    constraints: spec?.constraints ?? [],
    ...EntryListeners.fromPartial(spec?.listeners ?? {}),
    ...AcmeSpec.fromPartial(spec?.acme ?? {}),
  };
  return Object.fromEntries(
    fields.map((field) => {
      if (!Object.hasOwn(NORMALIZERS, field)) throw invalid(`unknown route setting ${field}`);
      const key = field as keyof RouteSettings;
      return [key, NORMALIZERS[key](given[key] as never)];
    }),
  );
}

/** Throws SWM_INVALID_ARGUMENT if the resulting fields contradict each other. */
export function patchSettings(stored: RouteSettings, patch: Partial<RouteSettings>): RouteSettings {
  const changes = (key: 'directory' | 'eabKeyId') => (patch[key] ?? stored[key]) !== stored[key];
  const settings = {
    ...stored,
    // The agreement and the EAB belong to one CA, and the HMAC key to its key ID.
    ...(changes('directory') && { termsAgreed: false, eabKeyId: '', eabHmacKey: '' }),
    ...(changes('eabKeyId') && { eabHmacKey: '' }),
    ...patch,
  };
  if (settings.httpPort === settings.httpsPort)
    throw invalid(`the HTTP and HTTPS ports must differ: both are ${settings.httpPort}`);
  if (settings.proxyProtocol && settings.trustedProxies.length === 0) {
    throw invalid(
      'the PROXY protocol requires trusted proxies',
      "Add the load balancer's addresses with --trusted-proxy-add, or set --proxy-protocol=false.",
    );
  }
  if (Boolean(settings.eabKeyId) !== Boolean(settings.eabHmacKey)) {
    throw invalid(
      'external account binding requires both a key ID and an HMAC key',
      'Give --acme-eab-key-id and --acme-eab-hmac-key-file together. An empty key ID removes both.',
    );
  }
  return settings;
}

function constraintsOf(expressions: readonly string[]): string[] {
  checkLimit(ROUTE_LIMITS.constraints, 'Constraints', expressions.length);
  for (const { length } of expressions)
    checkLimit(CLUSTER_LIMITS.expression, 'Constraints', length);
  const constraints = parseConstraints(expressions).map(formatConstraint);
  const [unknown] = unknownAttributes(constraints);
  if (unknown !== undefined) throw invalid(`invalid constraint: ${unknownAttributeText(unknown)}`);
  return [...new Set(constraints)];
}

function trustedProxiesOf(ranges: readonly string[]): string[] {
  checkLimit(ROUTE_LIMITS.trustedProxies, 'TrustedProxies', ranges.length);
  return [...new Set(ranges.map((range) => sourceRangeOf('a trusted proxy', range)))];
}

/** The error does not quote the URL, which may contain a password. */
function directoryOf(text: string): string {
  checkLimit(ROUTE_LIMITS.acmeSetting, 'ACME directory', text.length);
  if (text === '') return DEFAULT_ACME.directory;
  const url = /^https:\/\/[^\s#]+$/i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  if (url && !url.username && !url.password) return url.href;
  throw invalid(
    'invalid ACME directory: expected https://HOST/PATH, without credentials',
    'For a private CA, give its root certificate with --acme-ca.',
  );
}

/** Keeps only the certificates, because every role reads this field. */
function caOf(text: string): string {
  checkLimit(ROUTE_LIMITS.acmeCa, 'ACME CA', Buffer.byteLength(text));
  const certificates = splitPemBundle(normalizePem(text));
  if (text !== '' && certificates.length === 0)
    throw invalid('invalid ACME CA: expected a PEM certificate ("BEGIN CERTIFICATE")');
  try {
    return certificates.map((pem) => new X509Certificate(pem).toString()).join('');
  } catch {
    throw invalid('invalid ACME CA: a certificate is damaged');
  }
}

function hmacKeyOf(text: string): string {
  checkLimit(ROUTE_LIMITS.acmeSetting, 'EAB HMAC key', text.length);
  if (!/^([\w+/-]{2,}={0,2})?$/.test(text))
    throw invalid('invalid EAB HMAC key: expected base64url, as the CA issued it');
  return Buffer.from(text, 'base64url').toString('base64url');
}

/** For a text that may also be empty. */
function matching(subject: string, pattern: RegExp, form: string): (text: string) => string {
  return (text) => {
    checkLimit(ROUTE_LIMITS.acmeSetting, subject, text.length);
    if (text === '' || pattern.test(text)) return text;
    throw expected(`the ${subject}`, text, form);
  };
}
