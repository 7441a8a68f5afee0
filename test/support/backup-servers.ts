import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { TargetCredentials } from '../../proto/gen/swarm/backups.ts';
import { freePort, LOOPBACK } from './loopback.ts';
import { tlsFiles } from './tls-files.ts';
import { PINNED, programPath } from './tools.ts';

const run = promisify(execFile);

export interface ServerOptions {
  /** Runs it on a lab's client, which the hosts reach: `{ name: lab.name, host: CLIENT_ADDRESS }`. */
  readonly lab?: { readonly name: string; readonly host: string };
  /** Holds the data, and outlives the server. Default: a temporary directory. */
  readonly dir?: string;
  readonly port?: number;
  /** For S3: HTTPS with a private CA. */
  readonly isTls?: boolean;
  /** For sshd: allows commands, with this PATH. */
  readonly commandPath?: string;
}

export interface BackupServer {
  /** Of a target. Append `/NAME` for more. */
  readonly address: string;
  readonly credentials: TargetCredentials;
  /** The directory behind `address`, which plain restic opens too. */
  readonly repositoryDir: string;
  readonly port: number;
  /** SIGSTOP makes it silent, and SIGCONT resumes it. sshd's open sessions are unaffected. */
  signal(signal: NodeJS.Signals): void;
  stop(): Promise<void>;
}

/** Requires `install-pinned.sh rclone`. */
export async function startS3(options: ServerOptions = {}): Promise<BackupServer> {
  const { dir, endpoint, home, host, port } = await locate(options);
  const keys = { accessKeyId: 'canary-key-id', secretAccessKey: 'canary-secret-key' };
  const tls = options.isTls ? await tlsFiles(home, host) : undefined;
  await mkdir(join(dir, 'bucket'), { recursive: true });
  const argv = [
    // The key is not an argument, so that tests can search all command lines for it.
    ...['env', `RCLONE_AUTH_KEY="${keys.accessKeyId},${keys.secretAccessKey}"`],
    ...[programPath('rclone', PINNED), 'serve', 's3', dir, '--addr', endpoint],
    // rclone can deadlock when its cache expires. After editing repositoryDir, flush it with SIGHUP.
    ...['--config', '/dev/null', '--cache-dir', home, '--dir-cache-time', '1h'],
    ...(tls ? ['--cert', join(home, 'cert.pem'), '--key', join(home, 'key.pem')] : []),
  ];
  return {
    address: `s3:${tls ? 'https' : 'http'}://${endpoint}/bucket/backups`,
    credentials: TargetCredentials.fromPartial({ ...keys, caCertificate: tls?.ca }),
    repositoryDir: join(dir, 'bucket/backups'),
    port,
    ...(await serve(argv, /Starting s3 server/, home, options)),
  };
}

/** Requires root, and `install-pinned.sh sshd`. Each server has new keys. */
export async function startSftp(options: ServerOptions = {}): Promise<BackupServer> {
  const { dir, endpoint, home, host, port } = await locate(options);
  for (const name of ['host', 'user'])
    await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(home, name)]);
  const config = `ListenAddress ${endpoint}
HostKey ${home}/host
AuthorizedKeysFile ${home}/user.pub
AuthenticationMethods publickey
StrictModes no
PidFile none
DisableForwarding yes
Subsystem sftp internal-sftp
${options.commandPath ? `SetEnv PATH=${options.commandPath}` : 'ForceCommand internal-sftp'}
`;
  await writeFile(join(home, 'config'), config);
  // sshd's accounts and directory exist only in its mount namespace.
  const accounts = `backup-test:*:0:0::${dir}:/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n`;
  await writeFile(join(home, 'passwd'), accounts);
  const setup =
    'mount -t tmpfs tmpfs /run && mkdir -m 755 /run/sshd && mount --bind "$0" /etc/passwd && exec "$@"';
  const argv = [
    ...['unshare', '--mount', 'sh', '-c', setup, join(home, 'passwd')],
    ...[programPath('sshd', PINNED), '-D', '-e', '-f', join(home, 'config')],
  ];
  return {
    address: `sftp://backup-test@${endpoint}/${dir}/backups`,
    credentials: TargetCredentials.fromPartial({
      sshKey: await readFile(join(home, 'user'), 'utf8'),
      knownHosts: `[${host}]:${port} ${await readFile(join(home, 'host.pub'), 'utf8')}`,
    }),
    repositoryDir: join(dir, 'backups'),
    port,
    ...(await serve(argv, /Server listening/, home, options)),
  };
}

/** Runs restic on a repository's directory, as a user without swarm-ts would. */
export async function plainRestic(
  dir: string,
  password: string,
  ...args: string[]
): Promise<string> {
  const env = { RESTIC_REPOSITORY: dir, RESTIC_PASSWORD: password };
  return (await run(programPath('restic', PINNED), ['--no-cache', ...args], { env })).stdout;
}

async function locate(options: ServerOptions) {
  const home = await mkdtemp(join(tmpdir(), 'swarm-test-server-'));
  const { dir = join(home, 'data'), port = await freePort() } = options;
  const host = options.lab?.host ?? LOOPBACK;
  await mkdir(dir, { recursive: true });
  return { dir, home, host, port, endpoint: `${isIPv6(host) ? `[${host}]` : host}:${port}` };
}

async function serve(
  argv: readonly string[],
  ready: RegExp,
  home: string,
  { lab }: ServerOptions,
): Promise<Pick<BackupServer, 'signal' | 'stop'>> {
  const enter = lab ? ['nsenter', `--net=/run/netns/${lab.name}-lab-net`] : [];
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...enter, ...argv], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const exited = once(child, 'exit');
  let log = '';
  await new Promise<void>((resolve, reject) => {
    child.stderr.on('data', (chunk) => {
      log = `${log}${chunk}`.slice(-10_000);
      if (ready.test(log)) resolve();
    });
    child.on('close', () => reject(new Error(`the server did not start: ${log}`)));
  });
  return {
    signal: (signal) => void child.kill(signal),
    async stop() {
      child.kill('SIGKILL');
      await exited;
      child.stderr.destroy();
      await rm(home, { recursive: true, force: true });
    },
  };
}
