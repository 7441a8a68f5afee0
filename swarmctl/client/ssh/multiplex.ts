import {
  type ChildProcessWithoutNullStreams,
  execFile,
  spawn,
  spawnSync,
} from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loginArguments, type SshDestination } from './destination.ts';

const PERSIST_SECONDS = 120;
const KEEPALIVE_SECONDS = 10;
const CONNECT_TIMEOUT_MS = 30_000;
/** Through a proxy, the timeout includes the login to it. */
const PROXY_TIMEOUT_MIN_MS = 15_000;
const LOCAL_TIMEOUT_MS = 10_000;
/** macOS limits a socket path to 103 bytes. Our name and the temporary suffix of ssh take 34. */
const SOCKET_DIRECTORY = /^\/[\w./+-]{1,68}$/;

const resolved = new Map<string, readonly string[]>();

/** The options that share one connection between commands, and detect a dead one. */
export function connectionOptions(destination: SshDestination): readonly string[] {
  const login = loginArguments(destination);
  const { connectTimeoutMs } = destination;
  const key = [...login, connectTimeoutMs].join(' ');
  const options =
    resolved.get(key) ??
    missingOptions(effectiveConfig(login), socketDirectory(), connectTimeoutMs);
  resolved.set(key, options);
  return options;
}

/** Makes the next command log in again, as a new group membership requires. Open sessions continue. */
export async function closeSharedConnection(destination: SshDestination): Promise<void> {
  // It fails when there is no shared connection, which is the goal.
  await control(destination, 'stop');
}

/** Also ends its open sessions. */
export async function killSharedConnection(destination: SshDestination): Promise<void> {
  await control(destination, 'exit');
}

/** Whether another command needs no login, and so prompts for nothing. */
export function hasSharedConnection(destination: SshDestination): Promise<boolean> {
  return control(destination, 'check');
}

function control(destination: SshDestination, command: string): Promise<boolean> {
  const words = [...connectionOptions(destination), '-O', command, ...loginArguments(destination)];
  return new Promise((done) =>
    execFile('ssh', words, { timeout: LOCAL_TIMEOUT_MS }, (error) => done(!error)),
  );
}

/** Our defaults for what `config`, the output of `ssh -G`, leaves unset. */
export function missingOptions(
  config: string,
  directory: string | undefined,
  connectTimeoutMs = CONNECT_TIMEOUT_MS,
): string[] {
  const setting = (name: string) => settingOf(config, name);
  // A program that is not OpenSSH may reject any option.
  if (!setting('hostname')) return [];
  const options: string[] = [];
  const timeoutMs = Math.max(connectTimeoutMs, hasProxy(config) ? PROXY_TIMEOUT_MIN_MS : 0);
  if (setting('connecttimeout') === 'none') options.push(`ConnectTimeout=${timeoutMs / 1000}`);
  if (setting('serveraliveinterval') === '0')
    options.push(`ServerAliveInterval=${KEEPALIVE_SECONDS}`);
  if (directory && !setting('controlpath')) {
    // Not %C, which is the same for two machines with one address behind different proxies.
    const name = createHash('sha256').update(config).digest('hex').slice(0, 16);
    const path = `ControlPath=${directory}/${name}`;
    options.push('ControlMaster=auto', path, `ControlPersist=${PERSIST_SECONDS}`);
  }
  return options.flatMap((option) => ['-o', option]);
}

/** The host and port that ssh connects to; undefined if it goes through a proxy. */
export function directTarget(
  destination: SshDestination,
): { host: string; port: number } | undefined {
  const config = effectiveConfig(loginArguments(destination));
  const host = settingOf(config, 'hostname');
  if (!host || hasProxy(config)) return undefined;
  return { host, port: Number(settingOf(config, 'port')) };
}

function hasProxy(config: string): boolean {
  return Boolean(settingOf(config, 'proxyjump') || settingOf(config, 'proxycommand'));
}

function settingOf(config: string, name: string): string | undefined {
  return new RegExp(`^${name} (.*)$`, 'm').exec(config)?.[1];
}

function effectiveConfig(login: readonly string[]): string {
  const { status, stdout } = spawnSync('ssh', ['-G', ...login], {
    encoding: 'utf8',
    timeout: LOCAL_TIMEOUT_MS,
  });
  return status === 0 ? stdout : '';
}

/** A control socket gives access to the login, so its directory must be private. Windows has none. */
function socketDirectory(): string | undefined {
  const uid = process.getuid?.();
  if (uid === undefined || process.env['SWARM_SSH_REUSE'] === '0') return undefined;
  return [process.env['XDG_RUNTIME_DIR'] ?? '', tmpdir()]
    .map((parent) => join(parent, `swarmctl-ssh-${uid}`))
    .find((path) => SOCKET_DIRECTORY.test(path) && ensurePrivate(path, uid));
}

function ensurePrivate(path: string, uid: number): boolean {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const stats = lstatSync(path);
    return stats.isDirectory() && stats.uid === uid && (stats.mode & 0o077) === 0;
  } catch {
    return false;
  }
}

/**
 * Runs a command through the user's own `ssh`. The remote login shell parses the words of `command`,
 * so the caller quotes them. `options` of ssh take precedence over our defaults.
 */
export function spawnSsh(
  destination: SshDestination,
  command: readonly string[],
  options: readonly string[] = [],
): ChildProcessWithoutNullStreams {
  const login = [...connectionOptions(destination), ...loginArguments(destination)];
  return spawn('ssh', [...options, ...login, ...command]);
}
