// Turns the model's commands into those of `swarmctl`.
import { writeFile } from 'node:fs/promises';
import { CLIENT_ADDRESS, type CommandResult, image, type Lab, mustSucceed, run } from '../lab.ts';
import { COMMAND, mountFlags } from './application.ts';
import { HOST, type Owner, type Site, serviceName } from './site.ts';
import type { Command } from './steps.ts';

export const REPLICAS = 2;
export const ADDRESSES = { office: CLIENT_ADDRESS, visitor: CLIENT_ADDRESS.replace(/1$/, '2') };
export const OWN_CA = 'Own CA';
const RESPONSE_TIMEOUT = 'swarm.update.response-timeout=8s';
const NEW_KEY = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90'.split(' ');

export function credentials(login: 'ann' | number): string {
  return login === 'ann' ? 'ann:constant' : `bob:password-${login}`;
}

function routesOf(site: Site): string[] {
  const { protocol, stripPrefix } = { ...site, ...site.misroute };
  const allowed = site.allow === 'all' ? [] : site.allow.split(' and ');
  const shared = [
    protocol !== 'http' && `protocol=${protocol}`,
    stripPrefix && 'strip-prefix',
    stripPrefix && site.rewriteRedirects && 'rewrite-redirects',
    ...allowed.map((name) => `allow=${ADDRESSES[name as keyof typeof ADDRESSES]}`),
    site.basicAuth && 'basic-auth=users',
    site.timeout && `timeout=${site.timeout}`,
    site.idleTimeout && `idle-timeout=${site.idleTimeout}`,
    site.maxBody && `max-body=${site.maxBody}`,
    site.sticky,
  ];
  const tls = { acme: 'tls=acme', internal: 'tls=internal', secret: 'cert=cert', off: 'tls=off' }[
    site.tls
  ];
  return [
    [`${HOST}${site.path}:${site.port}`, tls, site.hsts && site.tls !== 'off' && 'hsts'],
    [`${site.alias}/app:${site.port}`],
  ].map((own) => [...own, ...shared].filter(Boolean).join(','));
}

function environmentOf(site: Site): string[] {
  return [
    `VERSION=${site.version}`,
    `PORT=${site.port}`,
    `PROTOCOL=${site.protocol}`,
    `LAYOUT=${site.stripPrefix ? 'root' : 'prefixed'}`,
    `DEFECT=${site.defect ?? ''}`,
  ];
}

const imageOf = ({ version }: Site): string => image(version % 20 < 10 ? 'busybox' : 'alpine');
const namesOf = ({ path, alias }: Site): string[] => [`${HOST}${path}`, `${alias}/app`];
const each = (flag: string, values: readonly string[]): string[] =>
  values.flatMap((value) => [flag, value]);

async function openssl(...args: string[]): Promise<string> {
  return mustSucceed(await run('openssl', args, ''), args);
}

export class Operator {
  readonly #lab: Lab;
  readonly #directory: string;
  readonly #mounts: readonly string[];

  constructor(lab: Lab, directory: string, mounts: readonly string[]) {
    this.#lab = lab;
    this.#directory = directory;
    this.#mounts = mounts;
  }

  /** The CA that signs the secret `cert` is `ca.pem` in the directory. */
  async createSecrets(site: Site): Promise<void> {
    const [key, cert] = [`${this.#directory}/ca.key`, `${this.#directory}/ca.pem`];
    await openssl('req', '-x509', ...NEW_KEY, `-subj=/CN=${OWN_CA}`, '-keyout', key, '-out', cert);
    for (const name of ['users', 'cert'] as const)
      mustSucceed(await this.#storeSecret('create', name, site), [name]);
  }

  /** `current` is what the last command asked for. */
  async run(command: Command, site: Site, current: Site): Promise<CommandResult> {
    const name = serviceName(site.owner);
    switch (command.verb) {
      case 'apply': {
        const flags = command.flag ? [command.flag] : [];
        if (command.tool === 'stack') return this.create(site, ...flags);
        return this.#update(site, current, flags);
      }
      case 'rollback': {
        const target = command.tool === 'stack' ? `${site.owner.stack}` : name;
        const flags = command.restoresAccess ? ['--restore-access'] : [];
        return this.#swarmctl(command.tool, 'rollback', ...flags, target);
      }
      case 'promote':
        return this.#swarmctl('service', 'promote', name);
      case 'rotate':
        return this.#storeSecret('rotate', command.secret, site);
      case 'take': {
        const result = await this.create(site, '--take-routes');
        return result.code === 0 ? this.remove(current.owner) : result;
      }
    }
  }

  /** Also updates a stack. */
  create(site: Site, ...flags: string[]): Promise<CommandResult> {
    const { stack, key } = site.owner;
    if (!stack) {
      return this.#swarmctl(
        ...['service', 'create', '--name', key, `--replicas=${REPLICAS}`, ...flags],
        ...[
          '--update-monitor=1s',
          '--update-failure-action=rollback',
          '--update-order=start-first',
        ],
        ...['--rollback-monitor=1s', '--rollback-order=start-first', '--label', RESPONSE_TIMEOUT],
        ...[...each('--env', environmentOf(site)), ...each('--route', routesOf(site))],
        ...[...mountFlags(this.#mounts), imageOf(site), ...COMMAND],
      );
    }
    const service = {
      image: imageOf(site),
      environment: environmentOf(site),
      'x-routes': routesOf(site),
      ...(site.canary !== 'none' && { 'x-canary': site.canary }),
      deploy: {
        replicas: REPLICAS,
        labels: [RESPONSE_TIMEOUT],
        update_config: { monitor: '1s', order: 'start-first', failure_action: 'rollback' },
        rollback_config: { monitor: '1s', order: 'start-first' },
      },
    };
    return this.deploy(stack, key, service, '--prune', '--rollback-on-failure', ...flags);
  }

  /** Deploys a stack with one service that runs the application. */
  async deploy(stack: string, key: string, service: object, ...flags: string[]) {
    const file = `${this.#directory}/${stack}.yaml`;
    const services = { [key]: { command: COMMAND, volumes: this.#mounts, ...service } };
    const secrets = { users: { external: true }, cert: { external: true } };
    await writeFile(file, JSON.stringify({ services, secrets }));
    return this.#swarmctl('stack', 'deploy', '-c', file, ...flags, stack);
  }

  remove({ stack, key }: Owner): Promise<CommandResult> {
    return stack ? this.#swarmctl('stack', 'rm', stack) : this.#swarmctl('service', 'rm', key);
  }

  #update(site: Site, current: Site, flags: readonly string[]): Promise<CommandResult> {
    const dropped = namesOf(current).filter((name) => !namesOf(site).includes(name));
    return this.#swarmctl(
      ...['service', 'update', ...flags, '--canary', site.canary],
      ...(site.version === current.version
        ? []
        : ['--image', imageOf(site), ...each('--env-add', environmentOf(site))]),
      ...[...each('--route-rm', dropped), ...each('--route-add', routesOf(site))],
      serviceName(site.owner),
    );
  }

  async #storeSecret(verb: string, name: 'users' | 'cert', site: Site): Promise<CommandResult> {
    const content = name === 'users' ? await this.#htpasswd(site) : await this.#certificate();
    const command = ['swarmctl', 'secret', verb, name, '-'];
    return this.#lab.tryExecWith(`${content}\n`, this.#lab.manager, ...command);
  }

  async #htpasswd({ users }: Site): Promise<string> {
    const entries = [credentials('ann'), credentials(users)].map(async (login) => {
      const [user, password = ''] = login.split(':');
      return `${user}:${await openssl('passwd', '-1', password)}`;
    });
    return (await Promise.all(entries)).join('\n');
  }

  async #certificate(): Promise<string> {
    const ca = `${this.#directory}/ca`;
    const leaf = await openssl(
      ...['req', '-x509', ...NEW_KEY, `-subj=/CN=${HOST}`, '-keyout', '-'],
      ...['-CA', `${ca}.pem`, '-CAkey', `${ca}.key`],
      ...each('-addext', [`subjectAltName=DNS:${HOST}`, 'basicConstraints=CA:FALSE']),
    );
    return `${leaf}\n${await openssl('x509', '-in', `${ca}.pem`)}`;
  }

  #swarmctl(...args: string[]): Promise<CommandResult> {
    return this.#lab.trySwarmctl(this.#lab.manager, ...args);
  }
}
