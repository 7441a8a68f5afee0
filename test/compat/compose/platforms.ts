import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { fetchDocker } from '../../bench/support/docker-engine.ts';
import { Lab } from '../../e2e/lab.ts';
import { PINNED } from '../../support/tools.ts';
import type { Service } from './project.ts';

export interface Platform {
  readonly name: 'compose' | 'stack';
  /** Starts a lab of one host. */
  up(): Promise<Lab>;
  /** Takes `restart`, `stop`, `start`, `down` and the words of `deploy`. */
  readonly program: readonly string[];
  readonly deploy: readonly string[];
  /** What the daemon gets at a host shutdown. */
  readonly shutdownSignal: string;
  /** Whether to wait for the service after that step. What did return is observed. */
  restarts(service: Service, step: 'crash' | 'reboot'): boolean;
}

const INSTALL = fileURLToPath(new URL('../../support/install-pinned.sh', import.meta.url));

export const COMPOSE: Platform = {
  name: 'compose',
  async up() {
    execFileSync(INSTALL, ['docker-compose'], { stdio: 'inherit' });
    return Lab.up({ workers: 0, swarm: false, daemon: (await fetchDocker()).daemon });
  },
  program: [`${PINNED}/docker-compose`],
  deploy: ['up', '--detach'],
  shutdownSignal: 'TERM',
  restarts: ({ restart = 'no' }, step) =>
    restart === 'on-failure' ? step === 'crash' : restart !== 'no',
};

export const STACK: Platform = {
  name: 'stack',
  up: () => Lab.up({ workers: 0 }),
  program: ['swarmctl', 'stack'],
  deploy: ['deploy'],
  shutdownSignal: 'PWR',
  restarts: ({ restart }) => restart !== 'no',
};
