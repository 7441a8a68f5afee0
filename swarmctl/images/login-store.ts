import { join } from 'node:path';
import { errorMessage } from '../../common/base/errors.ts';
import { CredentialHelper, HUB_SERVER } from '../../common/docker/images/credential-helper.ts';
import { type RegistryAuth, readAuthConfig } from '../../common/docker/images/registry-auth.ts';
import {
  dockerConfigDirectory,
  readDockerConfig,
  readJsonFile,
  updateDockerConfig,
} from '../contexts/docker-config.ts';
import type { Caller } from '../output/context.ts';

const HUB_HOSTS = ['', 'docker.io', 'index.docker.io', 'registry-1.docker.io'];

interface DockerConfig {
  readonly auths?: Readonly<Record<string, object | null>>;
  readonly credsStore?: string;
  readonly credHelpers?: Readonly<Record<string, string>>;
}

/** The name under which a registry's login is stored. `address` is `host[:port]` or a URL. */
export function serverOf(address: string): string {
  const host = address.replace(/^https?:\/\//, '').replace(/\/.*$/, '');
  return HUB_HOSTS.includes(host) ? HUB_SERVER : host;
}

/** The logins that `swarmctl` shares with `docker`: in config.json, or in the helpers that it names. */
export class LoginStore {
  readonly path: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #config: DockerConfig;

  /** A broken file is a warning, unless the caller `willWrite` and would lose its content. */
  constructor(caller: Caller, { willWrite = false } = {}) {
    this.path = join(dockerConfigDirectory(caller.env), 'config.json');
    this.#env = caller.env;
    this.#config = willWrite
      ? (readJsonFile<DockerConfig>(this.path) ?? {})
      : readDockerConfig<DockerConfig>(caller);
  }

  get servers(): string[] {
    const { auths, credHelpers } = this.#config;
    return [...new Set(Object.keys({ ...auths, ...credHelpers }))];
  }

  /** A helper that fails is reported to `warn`: public images need no login. */
  async get(server: string, warn: (text: string) => void): Promise<RegistryAuth | undefined> {
    const fromHelper = await this.#helper(server)
      ?.get(server)
      .catch((error: unknown) => warn(errorMessage(error)));
    if (fromHelper) return fromHelper;
    const { auths } = this.#config;
    const [key = server] = auths?.[server] ? [server] : this.#keysOf(server);
    const auth = readAuthConfig(auths?.[key]);
    return auth && { ...auth, serveraddress: server };
  }

  /** Returns whether the secret went to a helper, rather than into the file. */
  async store(server: string, auth: RegistryAuth): Promise<{ hasHelper: boolean }> {
    const helper = this.#helper(server);
    await helper?.store(server, auth);
    const { identitytoken, password = '', username = '' } = auth;
    const pair = Buffer.from(`${username}:${identitytoken ? '' : password}`).toString('base64');
    const entry = helper ? {} : { auth: pair, ...(identitytoken ? { identitytoken } : {}) };
    await this.#write({ ...this.#without(server), [server]: entry });
    return { hasHelper: helper !== undefined };
  }

  /** False if there was no login. */
  async erase(server: string): Promise<boolean> {
    const keys = this.#keysOf(server);
    let wasStored = keys.length > 0;
    for (const key of new Set([server, ...keys])) {
      if (await this.#helper(server)?.erase(key)) wasStored = true;
    }
    if (keys.length > 0) await this.#write(this.#without(server));
    return wasStored;
  }

  #helper(server: string): CredentialHelper | undefined {
    const { credHelpers, credsStore } = this.#config;
    const name = credHelpers?.[server] ?? credsStore;
    return name ? new CredentialHelper(name, { env: this.#env }) : undefined;
  }

  /** Old clients stored logins by URL, such as https://host/v1/. */
  #keysOf(server: string): string[] {
    return Object.keys(this.#config.auths ?? {}).filter(
      (key) => serverOf(key) === serverOf(server),
    );
  }

  #without(server: string): DockerConfig['auths'] {
    const keys = this.#keysOf(server);
    const entries = Object.entries(this.#config.auths ?? {});
    return Object.fromEntries(entries.filter(([key]) => !keys.includes(key)));
  }

  #write(auths: DockerConfig['auths']): Promise<void> {
    return updateDockerConfig(this.#env, { auths });
  }
}
