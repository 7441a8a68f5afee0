import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import type { TestContext } from 'node:test';
import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { Api } from '../../bench/support/api.ts';
import type { Conversation } from '../conversation.ts';
import { type CommandResult, converges, image, type Lab } from '../lab.ts';
import { NODE_MOUNTS } from '../node-mounts.ts';
import type { Command, Tally } from './generator-main.ts';

/** Its environment sets the version, latency, CPU time and error rate. `/open` never ends. */
const SERVER = `
  const { VERSION = 1, DELAY_MS = 30, CPU_MS = 0, FAIL_EVERY = 0 } = process.env;
  let count = 0;
  require('http').createServer(async (request, response) => {
    if (request.url === '/open') return setInterval(() => response.write('open\\n'), 1000);
    const body = await require('stream/consumers').text(request).catch(String);
    const start = process.cpuUsage();
    for (let used = start; (used.user + used.system - start.user - start.system) / 1000 < CPU_MS; )
      used = process.cpuUsage();
    if (++count % FAIL_EVERY === 0) response.statusCode = 500;
    setTimeout(() => response.end(VERSION + ' ' + body.length), DELAY_MS);
  }).listen(8000);
  process.on('SIGTERM', () => process.exit());`;

/** A service with the route `NAME.test`, and a load generator outside the swarm. */
export class LoadedService {
  /** The manager that commands go to. */
  manager: string;
  readonly #lab: Lab;
  readonly #name: string;
  readonly #generator: Conversation;

  /** Both end with the test. */
  constructor(t: TestContext, lab: Lab, name: string) {
    this.manager = lab.manager;
    this.#lab = lab;
    this.#name = name;
    const program = ['--import', 'tsx', resolve('test/e2e/load/generator-main.ts')];
    const addresses = lab.hosts.map((host) => lab.address(host));
    this.#generator = lab.talkAsClient(process.execPath, ...program, ...addresses);
    t.after(async () => {
      this.#generator.end();
      await this.#generator.ended();
      await this.tryRun('service rm');
    });
  }

  async create(flags: string, routeOptions = ''): Promise<void> {
    const route = `--route ${this.#name}.test:8000,tls=off${routeOptions}`;
    const line = `service create --name ${this.#name} --update-monitor 1s ${route} ${flags}`;
    const command = [...NODE_MOUNTS, image('busybox'), '/node', '-e', SERVER];
    await this.#lab.swarmctl(this.manager, ...line.split(' '), ...command);
  }

  /** Runs swarmctl with the service's name as the last argument. */
  run(line: string): Promise<string> {
    return this.#lab.swarmctl(this.manager, ...line.split(' '), this.#name);
  }

  tryRun(line: string): Promise<CommandResult> {
    return this.#lab.trySwarmctl(this.manager, ...line.split(' '), this.#name);
  }

  /** Resolves with the tally since the previous call. */
  setRate(rps: number): Promise<Tally> {
    return this.#ask({ host: `${this.#name}.test`, rps });
  }

  burst(count: number, headers: Record<string, string> = {}): Promise<Tally> {
    return this.#ask({ host: `${this.#name}.test`, burst: count, headers });
  }

  /** The versions that answer a burst, in which no request may fail. */
  async versions(count: number, headers: Record<string, string> = {}): Promise<string[]> {
    const { versions, failures } = await this.burst(count, headers);
    assert.deepEqual(failures, []);
    return Object.keys(versions).sort();
  }

  inspect(): Promise<ServiceObject> {
    return this.#get(`/services/${this.#name}`);
  }

  async runningTasks(): Promise<string[]> {
    const filters = encodeURIComponent(JSON.stringify({ service: [this.#name] }));
    const tasks = await this.#get<TaskObject[]>(`/tasks?filters=${filters}`);
    return tasks.flatMap(({ ID, Status }) => (Status.State === 'running' ? [ID] : [])).sort();
  }

  runs(tasks: number): Promise<void> {
    return converges(async () => assert.equal((await this.runningTasks()).length, tasks));
  }

  /** Kills the leader's daemon, and restarts it once another manager leads. */
  async failOver(): Promise<void> {
    const lab = this.#lab;
    const leader = await lab.leader(this.manager);
    this.manager = lab.hosts.find((host) => host !== leader) ?? '';
    await lab.verb('kill', leader);
    await converges(async () => assert.notEqual(await lab.leader(this.manager), leader));
    await lab.verb('restart', leader);
    await lab.reach(...lab.hosts);
  }

  #get<T>(path: string): Promise<T> {
    const api = new Api(this.#lab.socket(this.manager).replace('unix://', ''));
    return api.call<T>('GET', path).finally(() => api.close());
  }

  async #ask(command: Command): Promise<Tally> {
    const answers = () => this.#generator.output.split('\n').slice(0, -1);
    const index = answers().length;
    this.#generator.send(`${JSON.stringify(command)}\n`);
    return JSON.parse(await converges(async () => answers()[index] ?? assert.fail('no tally')));
  }
}
