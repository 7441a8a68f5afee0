import type { HostRoute, KeyPair, RouteTarget } from '../../../proto/gen/swarm/routes.ts';
import type { RoutedTask } from '../types.ts';

export interface HaproxyVersion {
  readonly major: number;
  readonly minor: number;
}

/** What the configuration requires of the process that runs it. */
export interface ProxyEnvironment {
  readonly version: HaproxyVersion;
  /** Where HAProxy finds the rendered files. */
  readonly directory: string;
  /** Addresses in HAProxy's syntax, such as `fd@3`. */
  readonly httpBind: string;
  readonly httpsBind: string;
  /** The arguments of `bind` for the worker's own relay socket. */
  readonly relayBind: string;
  /** The address of the current worker's relay socket. */
  readonly relayTarget: string;
  /** The arguments of `bind` for the socket through which the worker reaches itself, and its address. */
  readonly fallbackBind: string;
  readonly fallbackTarget: string;
  /** Lines of the `global` section: the runtime socket, the log target, threads. */
  readonly globals: readonly string[];
  /** Each connection takes two file descriptors. */
  readonly maxConnections: number;
  /** Self-signed, for unknown names and for hosts that have no certificate yet. */
  readonly fallbackCertificate: KeyPair;
}

/** `main` has the stable tasks, in one backend for each way to treat paths. `fallback` takes the requests of a backend that has no usable task. */
export type BackendRole = 'main' | 'canary' | 'fallback';

/** One route, as an HAProxy backend. */
export interface Backend {
  /** Derived from the route's name. */
  readonly name: string;
  readonly role: BackendRole;
  /** Its servers have these path rules. Undefined if the route is refused. */
  readonly target: RouteTarget | undefined;
  /** The route's other backends, if this is its main one. */
  readonly companions: readonly Backend[];
  /** See `routeName`. */
  readonly route: string;
  readonly source: HostRoute;
  /** Why the route answers 503 to everything; empty if it is served. */
  readonly error: string;
  /** Its configuration, without servers. */
  readonly section: string;
  /** Shared by the routes that have the same users, because HAProxy computes every hash at a reload. */
  readonly userlist: string;
}

export interface KnownTask extends RoutedTask {
  /** The mark that a promotion has cleared, of which the route table may not know yet. */
  readonly formerCanaryId?: string | undefined;
}

export interface Server {
  /** Changes with the address and the protocol, so a server is only ever added or removed. */
  readonly name: string;
  readonly address: string;
  readonly protocol: string;
}

export interface CertificateFile {
  readonly host: string;
  /** Relative to the directory. Depends on the host only. */
  readonly file: string;
  readonly pem: string;
  readonly isEcdsa: boolean;
  /** In lower-case hexadecimal. */
  readonly serial: string;
}

/** A validated host. */
export interface CompiledHost {
  readonly host: string;
  readonly backends: readonly Backend[];
  readonly certificate: CertificateFile | undefined;
  /** Why the assigned certificate is not used; the host then presents the fallback. */
  readonly certificateError: string;
  /** Its lines in the lookup files. */
  readonly lines: Readonly<Record<'hosts' | 'paths' | 'challenges', readonly string[]>>;
}

export interface ProxyConfig {
  /** Content by name, relative to the directory. Includes private keys. */
  readonly files: ReadonlyMap<string, string>;
  /** Changes when a reload is required. Servers, splits and certificates do not count: they have commands. */
  readonly reloadKey: string;
  readonly hosts: readonly CompiledHost[];
  /** The servers in `files`, by backend name. */
  readonly servers: ReadonlyMap<string, readonly Server[]>;
}

/** For a worker's runtime socket, one per connection, followed by a newline. */
export interface RuntimeCommand {
  readonly text: string;
  /** Matches the trimmed reply if the command succeeded. */
  readonly success: RegExp;
}
