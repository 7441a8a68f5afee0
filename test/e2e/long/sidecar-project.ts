import { ProjectDirectory } from '../../support/project-directory.ts';
import { type CommandResult, image, type Lab, lines, mustSucceed } from '../lab.ts';

export const IDLE = { image: image('busybox'), command: ['sleep', '1d'], init: true };
export const QUICK_RESTART = { restart_policy: { delay: '100ms' } };
export const sh = (script: string) => ['sh', '-c', script];
export const check = (test: string) => ({
  test,
  interval: '500ms',
  start_interval: '200ms',
  start_period: '2m',
});

/** A Compose project that a test deploys in several versions. */
export class Project {
  readonly files = new ProjectDirectory();
  readonly #lab: () => Lab;
  readonly #name: string;

  constructor(lab: () => Lab, name: string) {
    this.#lab = lab;
    this.#name = name;
  }

  tryDeploy(model: object, ...flags: string[]): Promise<CommandResult> {
    this.files.write('compose.yaml', JSON.stringify({ name: this.#name, ...model }));
    return this.#lab().trySwarmctl(
      'manager',
      'stack',
      'deploy',
      '-f',
      `${this.files.path}/compose.yaml`,
      ...flags,
    );
  }

  async deploy(model: object, ...flags: string[]): Promise<string> {
    return mustSucceed(await this.tryDeploy(model, ...flags), ['stack', 'deploy']);
  }

  stack(command: string, ...args: string[]): Promise<string> {
    return this.#lab().swarmctl('manager', 'stack', command, '--project-name', this.#name, ...args);
  }

  exec(service: string, script: string): Promise<string> {
    return this.stack('exec', '-T', service, ...sh(script));
  }

  /** A column of `stack ps` for the containers that run. */
  async running(column: string, ...services: string[]): Promise<string[]> {
    const format = `{{.CurrentState}}|{{.${column}}}`;
    const rows = await this.stack(
      'ps',
      '--filter',
      'desired-state=running',
      '--format',
      format,
      ...services,
    );
    return lines(rows).flatMap((row) => /^Running.*?\|(.*)/.exec(row)?.[1] ?? []);
  }
}
