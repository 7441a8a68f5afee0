// The API of routes and certificates. Times are RFC 3339.

/** An element of `GET /routes`, which takes the filters `host`, `service`, `stack`, `state` and `tls`. */
export interface ApiRoute {
  readonly Name: string;
  readonly Host: string;
  readonly Path: string;
  readonly Port: number;
  readonly URL: string;
  readonly TLS: TlsMode;
  /** The route with its options, as `--route` takes it. */
  readonly Spec: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly Stack: string;
  readonly ReadyTasks: number;
  /** `pending` is expected to pass by itself. */
  readonly State: 'serving' | 'pending' | 'failing';
  /** Why it is not serving, and the remedy. */
  readonly Message: string;
  /** It is `failing` only by the responses that clients have been getting. */
  readonly RequestsFail?: boolean;
  /** It is `serving` with a certificate from the host's previous source: the state of the next one. */
  readonly NextCertificate?: 'pending' | 'failing';
  /** With `allow` or `basic-auth`: up to ten entry nodes that are down, whose proxies may have older rules. */
  readonly DownNodes?: readonly string[];
  /** Only with `?nodes=1`, which queries the entry nodes. `State` then reflects their answers. */
  readonly Nodes?: readonly ApiRouteNode[];
}

export interface ApiRouteNode {
  readonly NodeID: string;
  readonly NodeName: string;
  /** Why the node does not serve the route; empty if it does. */
  readonly Error: string;
  readonly Backends: number;
  readonly Requests: number;
  /** By status class: `2xx`. */
  readonly Responses: Readonly<Record<string, number>>;
  readonly LatencyMs: number;
}

/** A line of `GET /routes/logs?route=HOST[/PATH]&tail=N&follow=1`, which is NDJSON. */
export interface ApiAccessLogEntry {
  readonly Time: string;
  readonly Node: string;
  /** Empty if no route matched. */
  readonly Route: string;
  readonly Client: string;
  readonly Method: string;
  readonly Host: string;
  /** Without the query, which may hold credentials. */
  readonly Path: string;
  readonly Status: number;
  readonly Bytes: number;
  readonly DurationMs: number;
  /** Empty if the proxy answered. */
  readonly TaskID: string;
  /** Why the proxy refused the request. Absent otherwise, and from nodes before 0.4.0. */
  readonly Reason?: RefusalReason;
}

export const REFUSAL_REASONS = [
  'allow',
  'ambiguous-path',
  'basic-auth',
  'headers-too-large',
  'malformed',
  'malformed-or-too-large',
  'max-body',
  'no-route',
  'proxy-protocol',
  'request-timeout',
  'tls-handshake',
  'too-many-logins',
  'unavailable',
  'url-too-long',
] as const;

export type RefusalReason = (typeof REFUSAL_REASONS)[number];

/** `GET /routes/config`. `POST` takes any subset, and keeps the other fields. */
export interface ApiRouteConfig {
  /** A `POST` that has it is refused if the settings have changed since. */
  readonly Version: number;
  readonly Constraints: readonly string[];
  readonly HTTPPort: number;
  readonly HTTPSPort: number;
  /** Entry nodes get the new connections to these two ports even if they are published. */
  readonly OverridePublishedPorts: boolean;
  readonly TrustedProxies: readonly string[];
  readonly ProxyProtocol: boolean;
  /** Of a request's URL and headers. 0 is the default. */
  readonly MaxHeaderBytes: number;
  /** 0 is the default. */
  readonly KeepAliveSeconds: number;
  readonly ACMEDirectory: string;
  readonly ACMETermsAgreed: boolean;
  readonly ACMEEmail: string;
  /** PEM. */
  readonly ACMECA: string;
  readonly ACMEProfile: string;
  readonly ACMEEABKeyID: string;
  /** Never returned. */
  readonly ACMEEABHMACKey?: string;
}

/** An element of `GET /certificates`. `POST /certificates/{host}/renew` starts a renewal. */
export interface ApiCertificate {
  readonly Host: string;
  readonly TLS: TlsMode;
  /** An ACME directory, `internal`, or the name of a secret. */
  readonly Source: string;
  /** `failing` may still have a valid certificate, whose renewal fails. */
  readonly State: 'valid' | 'pending' | 'failing' | 'expiring' | 'expired';
  readonly Message: string;
  /** Set while the served certificate, which the fields below describe, is not from `Source`. */
  readonly ServedSource?: string;
  /** The source is that of a route that has gone. */
  readonly IsKept?: boolean;
  /** Why clients refuse, or may refuse, the chain of a secret. */
  readonly Flaw?:
    | 'not-for-servers'
    | 'issuer-not-ca'
    | 'missing-intermediate'
    | 'unknown-issuer'
    | 'no-alt-name';
  readonly Serial?: string;
  readonly NotBefore?: string;
  readonly NotAfter?: string;
  /** The next renewal or retry. */
  readonly RenewAt?: string;
}

/** `GET /certificates/root`: the root of the internal CA. */
export interface ApiCertificateRoot {
  readonly PEM: string;
}

export type TlsMode = 'acme' | 'internal' | 'secret' | 'off';
