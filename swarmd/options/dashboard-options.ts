import { isIP } from 'node:net';
import { invalid } from '../../common/base/errors.ts';
import { type HostPort, splitHostPort } from '../machine/addresses.ts';
import { DaemonOption } from './daemon-option.ts';
import { checkName } from './user-api-options.ts';

const DEFAULT_PORT = 8443;

export interface DashboardOptions {
  /** host:port; without it, the dashboard is reachable only through `swarmctl dashboard`. */
  readonly dashboardAddr?: string;
  readonly dashboardName?: string;
  readonly dashboardCert?: string;
  readonly dashboardKey?: string;
}

/** The dashboard's TLS port. */
export interface DashboardEndpoint extends HostPort {
  /** The host name in links. */
  readonly name?: string | undefined;
  /** Paths; without them the swarm's CA issues the certificate. */
  readonly files?: { readonly cert: string; readonly key: string } | undefined;
}

export const dashboardOptions: readonly DaemonOption[] = [
  new DaemonOption(
    '--dashboard-addr <host:port>',
    'while this node is a manager, serve the dashboard on this address, over TLS',
    { check: (value) => void addressOf(value), example: `0.0.0.0:${DEFAULT_PORT}` },
  ),
  new DaemonOption(
    '--dashboard-name <name>',
    "DNS name of the dashboard, for its links and certificate (default: the node's address)",
    { check: checkName, example: 'swarm.example.com' },
  ),
  new DaemonOption(
    '--dashboard-cert <file>',
    "certificate chain of the dashboard (default: issued by the swarm's CA)",
    { example: '/etc/swarm/dashboard-cert.pem' },
  ),
  new DaemonOption('--dashboard-key <file>', 'private key of that certificate', {
    example: '/etc/swarm/dashboard-key.pem',
  }),
];

/** Throws SWM_INVALID_ARGUMENT, also for options that would have no effect. */
export function dashboardEndpoint(
  options: DashboardOptions & { readonly clusterApi?: string },
): DashboardEndpoint | undefined {
  const { dashboardAddr, dashboardName: name, dashboardCert: cert, dashboardKey: key } = options;
  if (!dashboardAddr) {
    if (!(name || cert || key)) return undefined;
    throw invalid(
      '--dashboard-name, --dashboard-cert and --dashboard-key require --dashboard-addr',
    );
  }
  if (options.clusterApi === 'false') throw invalid('--dashboard-addr requires the cluster API');
  if (!cert !== !key) throw invalid('--dashboard-cert and --dashboard-key require each other');
  return { ...addressOf(dashboardAddr), name, files: cert && key ? { cert, key } : undefined };
}

/** An empty host, as in `:8443`, is every address. */
function addressOf(text: string): HostPort {
  const address = splitHostPort(text, DEFAULT_PORT);
  if (address && (address.host ? isIP(address.host) : text.includes(':'))) return address;
  throw invalid(
    `invalid dashboard address ${text}: expected IP:port, such as 0.0.0.0:${DEFAULT_PORT}`,
  );
}
