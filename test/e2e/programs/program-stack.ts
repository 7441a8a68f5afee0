import assert from 'node:assert/strict';
import { type Diagnosis, isFailure } from '../../../common/api/health/findings.ts';
import type { DebianImage } from '../../support/lab/debian-images.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { pushDebianImage } from '../debian-image.ts';
import { inUrl, Lab, lines, mustSucceed } from '../lab.ts';

export const [MANAGER, WORKER] = ['manager', 'worker-1'];
export const STACK = 'app';
/** The start period is for a busy machine, and the start interval saves time on an idle one. */
export const HEALTH_TIMES = { timeout: '60s', start_period: '4m', start_interval: '2s' };
const CHECKOUT = process.env['SWARM_TEST_CHECKOUT'];

/** A real program, and how a client outside the swarm uses it. */
export interface Program {
  readonly images: readonly DebianImage[];
  readonly compose: { readonly services: object; readonly [key: string]: object };
  /** The services with a volume. They start on the worker, and the others stay on the manager. */
  readonly stateful: readonly string[];
  /** Runs once, after the first deploy. */
  setUp?(stack: ProgramStack): Promise<void>;
  /** Throws unless every entry point answers, and the services reach each other. */
  assertConnected(stack: ProgramStack): Promise<void>;
  /** Resolves once the program has acknowledged the record. */
  write(stack: ProgramStack, record: string): Promise<void>;
  /** Oldest first. */
  read(stack: ProgramStack): Promise<string[]>;
}

export interface Container {
  readonly host: string;
  readonly id: string;
}

/** A program's Compose project on a lab of two nodes. */
export class ProgramStack {
  readonly lab: Lab;
  readonly project = new ProjectDirectory();
  readonly #program: Program;

  private constructor(lab: Lab, program: Program) {
    this.lab = lab;
    this.#program = program;
  }

  static async up(program: Program): Promise<ProgramStack> {
    const lab = await Lab.up({ workers: 1, ...(CHECKOUT && { checkout: CHECKOUT }) });
    return new ProgramStack(lab, program);
  }

  async down(): Promise<void> {
    this.project.remove();
    await this.lab.down();
  }

  async pushImages(): Promise<void> {
    for (const name of this.#program.images) await pushDebianImage(this.lab, name);
  }

  /** Runs on the manager, in the project directory. */
  swarmctl(...args: string[]): Promise<string> {
    return this.lab.exec(MANAGER, 'env', '-C', this.project.path, 'swarmctl', ...args);
  }

  /** Lets the stateful services run on a node. */
  async allowData(node: string): Promise<void> {
    await this.swarmctl('node', 'update', '--label-add', 'data=true', node);
  }

  /** A new release replaces the stateful services only, so that their neighbours must reconnect. */
  async deploy(release: number): Promise<void> {
    const { compose, stateful } = this.#program;
    const on = (constraint: string) => ({ deploy: { placement: { constraints: [constraint] } } });
    const overrides = Object.keys(compose.services).map((name) => [
      name,
      stateful.includes(name)
        ? { ...on('node.labels.data==true'), environment: { RELEASE: release } }
        : on('node.role==manager'),
    ]);
    const override = { name: STACK, services: Object.fromEntries(overrides) };
    this.project.compose(compose);
    this.project.write('compose.override.yaml', JSON.stringify(override));
    await this.swarmctl('stack', 'deploy');
  }

  /** Throws unless the engines of both nodes together run exactly one container of the service. */
  async container(service: string): Promise<Container> {
    const filter = `label=com.docker.swarm.service.name=${STACK}_${service}`;
    const running: Container[] = [];
    for (const host of this.lab.hosts) {
      const ids = lines(await this.lab.swarmctl(host, 'ps', '-q', '-f', filter));
      running.push(...ids.map((id) => ({ host, id })));
    }
    assert.equal(running.length, 1, `containers of ${service}: ${JSON.stringify(running)}`);
    return running[0] as Container;
  }

  inspect({ host, id }: Container, format: string): Promise<string> {
    return this.lab.swarmctl(host, 'container', 'inspect', '--format', format, id);
  }

  /** Accepts warnings, since `why` reports a crash for ten minutes. */
  async assertRunning(): Promise<void> {
    const services = await this.swarmctl('service', 'ls', '--format', '{{.Name}} {{.Replicas}}');
    for (const service of lines(services)) assert.match(service, / 1\/1/);
    const { stdout } = await this.lab.trySwarmctl(MANAGER, 'why', '--format', 'json', STACK);
    assert.deepEqual((JSON.parse(stdout) as Diagnosis).findings.filter(isFailure), []);
  }

  url(port: number, path: string, host = MANAGER): string {
    return `http://${inUrl(this.lab.address(host))}:${port}${path}`;
  }

  /** One request from outside the swarm. Returns the body, and throws on an error status. */
  async curl(...args: string[]): Promise<string> {
    const flags = ['-gsS', '--fail-with-body', '--connect-timeout', '5', '--max-time', '90'];
    return mustSucceed(await this.lab.client('curl', ...flags, ...args), args);
  }
}
