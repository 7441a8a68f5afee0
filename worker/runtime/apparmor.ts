import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { AppArmorState } from './oci/apparmor.ts';
import { DEFAULT_APPARMOR_PROFILE, defaultAppArmorText } from './oci/apparmor-default.ts';
import { readOrEmpty } from './system/optional-files.ts';

const ENABLED = '/sys/module/apparmor/parameters/enabled';
const KERNEL = '/sys/kernel/security/apparmor';
const INSTALLED = '/etc/apparmor.d';
const INCLUDES = ['abi/3.0', 'tunables/global', 'abstractions/base'];

/** AppArmor of this machine, and the default profile of containers in it. */
export class AppArmor {
  readonly #logger: Logger;
  #state: AppArmorState = { enabled: false, defaultProfile: '' };

  constructor({ logger }: { logger: Logger }) {
    this.#logger = logger;
  }

  get state(): AppArmorState {
    return this.#state;
  }

  /** Asks the kernel, and loads the default profile of this version. */
  async start(): Promise<void> {
    const enabled = (await readOrEmpty(ENABLED)).startsWith('Y');
    if (!enabled) return;
    try {
      await load(defaultAppArmorText(await available()));
    } catch (error) {
      this.#logger.warn({ err: errorMessage(error) }, 'the default AppArmor profile is not loaded');
      if (isMissing(error)) {
        this.#state = { enabled, defaultProfile: '' };
        return;
      }
    }
    this.#state = { enabled, defaultProfile: DEFAULT_APPARMOR_PROFILE };
  }

  /**
   * Loads the default profile again if it is gone, as after an upgrade of AppArmor. To be called before
   * a container starts; throws when it cannot be done, and the container must not run without.
   */
  async ensureDefault(): Promise<void> {
    const { defaultProfile } = this.#state;
    if (!defaultProfile || (await isLoaded(defaultProfile))) return;
    await load(defaultAppArmorText(await available()));
  }

  /** Throws SWM_FAILED_PRECONDITION when the kernel does not know the profile `name`. */
  async check(name: string): Promise<void> {
    const { enabled, defaultProfile } = this.#state;
    if (!enabled || ['', 'unconfined', defaultProfile].includes(name)) return;
    if (await isLoaded(name)) return;
    throw new SwarmError(
      'SWM_FAILED_PRECONDITION',
      `the AppArmor profile "${name}" cannot be applied: it is not loaded on this node`,
      { hint: 'Load it with apparmor_parser; aa-status lists the loaded profiles.' },
    );
  }
}

/** Takes the default profile away from the kernel. No container may run: it would go on without restrictions. */
export async function unloadDefaultProfile(kernel = KERNEL): Promise<void> {
  if (!(await isLoaded(DEFAULT_APPARMOR_PROFILE, kernel))) return;
  await writeFile(join(kernel, '.remove'), DEFAULT_APPARMOR_PROFILE);
}

async function isLoaded(name: string, kernel = KERNEL): Promise<boolean> {
  const profiles = await readOrEmpty(join(kernel, 'profiles'));
  const lines = profiles.split('\n');
  return lines.some((line) => line.replace(/ \(\w+\)$/, '') === name);
}

async function available(): Promise<string[]> {
  const found = INCLUDES.map((file) =>
    access(join(INSTALLED, file)).then(
      () => [file],
      () => [],
    ),
  );
  return (await Promise.all(found)).flat();
}

/** Replaces the profile if there is one, without the parser's cache on disk. */
async function load(profile: string): Promise<void> {
  const parser = spawn('apparmor_parser', ['--skip-cache', '--replace'], {
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  parser.stdin.on('error', () => {}); // It ended early: its exit code tells.
  parser.stdin.end(profile);
  const [[code], problem] = await Promise.all([once(parser, 'close'), text(parser.stderr)]);
  if (code !== 0) {
    throw new SwarmError(
      'SWM_INTERNAL',
      `apparmor_parser rejected the default profile: ${problem.trim()}`,
    );
  }
}

const isMissing = (error: unknown) => errorCode(error) === 'ENOENT';
