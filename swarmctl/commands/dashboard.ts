import { type Command, InvalidArgumentError, Option } from 'commander';
import { ROLES } from '../../common/api/access/roles.ts';
import { type DashboardLogin, LOGIN_FRAGMENT } from '../../common/api/dashboard.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import { PORT_MAX } from '../../common/net/port.ts';
import { openInBrowser } from '../monitor/dashboard/browser.ts';
import { holdLogin, LOGINS_PATH } from '../monitor/dashboard/login.ts';
import { openTunnel } from '../monitor/dashboard/tunnel.ts';
import { parseCount } from '../options/parse.ts';
import { type Context, print } from '../output/context.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];
const VALIDITY = `The link works once, within ${DASHBOARD_LIMITS.link.max / 60} minutes.`;

interface DashboardFlags {
  link?: boolean;
  open: boolean;
  port?: number;
  role?: string;
}

export function register(program: Command, context: Context): void {
  program
    .command('dashboard')
    .description('Open the dashboard in a browser, through a tunnel to the manager')
    .addOption(
      new Option(
        '--link',
        "print a one-time link to the manager's --dashboard-addr, and exit",
      ).conflicts('port'),
    )
    .option('--no-open', 'print the link without starting a browser')
    .option('-p, --port <port>', 'local port of the tunnel (default: any free port)', parsePort)
    .addOption(new Option('--role <role>', 'log in with a lower role than your own').choices(ROLES))
    .action((flags: DashboardFlags) => (flags.link ? printLink : serve)(context, flags));
}

async function printLink(context: Context, { role }: DashboardFlags): Promise<void> {
  const body = { Role: role, Detach: true };
  const { URL, Code } = await context.api.post<DashboardLogin>(LOGINS_PATH, { body });
  print(context, `${URL}/${LOGIN_FRAGMENT}${Code}`);
  context.err.write(`${VALIDITY}\n`);
}

/** The daemon ends the session when the login's connection closes. */
async function serve(context: Context, { open, port = 0, role }: DashboardFlags): Promise<void> {
  const interrupted = new AbortController();
  const interrupt = () => interrupted.abort();
  const tunnel = await openTunnel(context, port);
  let removeRedirect: (() => Promise<void>) | undefined;
  for (const name of SIGNALS) context.signals.on(name, interrupt);
  try {
    for await (const code of holdLogin(context, role, interrupted.signal)) {
      const link = `${tunnel.url}/${LOGIN_FRAGMENT}${encodeURIComponent(code)}`;
      print(context, link);
      context.err.write(`${VALIDITY} Press Ctrl+C to log out and close the tunnel.\n`);
      if (open) removeRedirect ??= await openInBrowser(link, context.env);
    }
  } catch (error) {
    if (!interrupted.signal.aborted) throw error;
  } finally {
    for (const name of SIGNALS) context.signals.off(name, interrupt);
    tunnel.close();
    await removeRedirect?.();
  }
}

function parsePort(text: string): number {
  const port = parseCount(text);
  if (port > PORT_MAX) throw new InvalidArgumentError('A port is at most 65535.');
  return port;
}
