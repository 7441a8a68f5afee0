import { execFile } from 'node:child_process';
import { failedPrecondition, type SwarmError } from '../../base/errors.ts';
import { JsonReader } from '../../formats/json/reader.ts';
import { IMAGE_LIMITS } from '../../limits/image.ts';
import { withBatchFiles } from '../../system/process/batch-file.ts';
import { atNormalPriority } from '../../system/process/priority.ts';
import type { RegistryAuth } from './registry-auth.ts';

/** The name under which Docker Hub's login is stored. */
export const HUB_SERVER = 'https://index.docker.io/v1/';
/** The username that marks a secret as an identity token. */
const TOKEN_USER = '<token>';
const NOT_FOUND = 'credentials not found';

export interface CredentialHelperInit {
  readonly env: NodeJS.ProcessEnv;
  /** Without it there is no timeout, because a helper may be prompting for a passphrase. */
  readonly timeoutMs?: number;
}

/** The program `docker-credential-NAME`. Its methods throw SWM_FAILED_PRECONDITION if it fails. */
export class CredentialHelper {
  readonly #program: string;
  readonly #init: CredentialHelperInit;

  constructor(name: string, init: CredentialHelperInit) {
    this.#program = `docker-credential-${name}`;
    this.#init = init;
  }

  async get(server: string): Promise<RegistryAuth | undefined> {
    const output = await this.#run('get', server);
    if (output === undefined) return undefined;
    const { username, secret } = this.#parse(output);
    if (secret === '') return undefined;
    const auth =
      username === TOKEN_USER ? { identitytoken: secret } : { username, password: secret };
    return { ...auth, serveraddress: server };
  }

  async store(server: string, { identitytoken, password, username }: RegistryAuth): Promise<void> {
    const login = identitytoken
      ? { Username: TOKEN_USER, Secret: identitytoken }
      : { Username: username, Secret: password };
    await this.#run('store', JSON.stringify({ ServerURL: server, ...login }));
  }

  /** False if there was no login. */
  async erase(server: string): Promise<boolean> {
    return (await this.#run('erase', server)) !== undefined;
  }

  #parse(output: string): { username: string; secret: string } {
    try {
      const json = new JsonReader(JSON.parse(output));
      return { username: json.string('Username'), secret: json.string('Secret') };
    } catch {
      // The output may contain the secret, so it is not quoted.
      throw this.#failure('did not print a JSON object with Username and Secret');
    }
  }

  /** The helper's output; undefined if it has no such login. */
  #run(action: string, input: string): Promise<string | undefined> {
    const { env, timeoutMs: timeout = 0 } = this.#init;
    const maxBuffer = IMAGE_LIMITS.registryReply.max;
    const options = { env, timeout, maxBuffer, killSignal: 'SIGKILL' as const };
    const [program, args] = withBatchFiles(this.#program, [action], env);
    return new Promise((resolve, reject) => {
      const child = atNormalPriority(() =>
        execFile(program, args, options, (error, stdout, stderr) => {
          if (!error) return resolve(stdout);
          if (stdout.includes(NOT_FOUND)) return resolve(undefined);
          if (error.code === 'ENOENT') return reject(this.#failure('is not installed in $PATH'));
          if (error.killed) return reject(this.#failure(`timed out after ${timeout / 1000} s`));
          // Helpers print their errors to stdout. JSON there may contain the secret.
          const said = (stdout.includes('{') ? '' : stdout.trim()) || stderr.trim();
          const reason = said.split('\n', 1)[0]?.slice(0, 500) || (error.code ?? error.signal);
          reject(this.#failure(`${action} failed: ${reason}`));
        }),
      );
      child.stdin?.on('error', () => {}); // The helper may exit without reading.
      child.stdin?.end(input);
    });
  }

  #failure(text: string): SwarmError {
    return failedPrecondition(`${this.#program} ${text}`);
  }
}
