// @covers manager/stacks/site manager/stacks/rollout manager/workloads/response-checks swarmctl/stack/deploy
// @needs image:django image:nginx-server image:postgres

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { onEnd } from '../../support/cleanup.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { pushDebianImage } from '../debian-image.ts';
import { converges, inUrl, Lab, lines } from '../lab.ts';
import { composeFileOf, pageOf, type Site } from './tiers.ts';

export const SAYS_HEALTHY = /\bis healthy\b/;
const CHECKOUT = process.env['SWARM_TEST_CHECKOUT'];
/** Its arguments are a host, a path and the entry nodes. The pages differ, since a client's repeats count once. */
const VISITORS = `
  const [name, path, ...addresses] = process.argv.slice(1);
  process.stdin.resume().on('end', process.exit);
  let turn = 0;
  setInterval(() => {
    const host = addresses[turn++ % addresses.length];
    const options = { host, path: path + turn, headers: { host: name }, signal: AbortSignal.timeout(5000) };
    require('node:http').get(options, (response) => console.log(response.resume().statusCode)).on('error', () => {});
  }, 100);`;

export interface Outcome {
  readonly code: number;
  /** Both streams. */
  readonly output: string;
}

export async function labForSites(): Promise<Lab> {
  const lab = await Lab.up({ workers: 1, ...(CHECKOUT && { checkout: CHECKOUT }) });
  for (const name of ['django', 'nginx-server', 'postgres'] as const)
    await pushDebianImage(lab, name);
  return lab;
}

/** A stack with the route `NAME.test`, its project directory, and its clients outside the swarm. */
export class SiteStack {
  readonly name: string;
  readonly project = new ProjectDirectory();
  readonly #t: TestContext;
  readonly #lab: Lab;

  constructor(t: TestContext, lab: Lab, name: string) {
    this.name = name;
    this.#t = t;
    this.#lab = lab;
    this.project.write('password', 'first');
    onEnd(t, () => this.project.remove());
    onEnd(t, () => this.swarmctl(`stack rm ${name}`));
  }

  /** Runs in the project directory. `line` is quoted as for a shell. */
  async swarmctl(line: string): Promise<Outcome> {
    const script = `cd ${this.project.path} && swarmctl ${line} 2>&1`;
    const { code, stdout } = await this.#lab.tryExec(this.#lab.manager, 'sh', '-c', script);
    return { code, output: stdout };
  }

  /** Adds to every later deploy. */
  override(file: object): void {
    this.project.write('compose.override.yaml', JSON.stringify(file));
  }

  /** Throws if the command says "healthy" and `why` does not. */
  async deploy(site: Site, flags = ''): Promise<Outcome> {
    const outcome = await this.apply(site, flags);
    await this.assertWhyAgrees(outcome);
    return outcome;
  }

  /** Returns as soon as the command does. */
  apply(site: Site, flags = ''): Promise<Outcome> {
    this.project.compose(composeFileOf(this.name, site));
    return this.swarmctl(`stack deploy --prune ${flags}`);
  }

  async assertWhyAgrees({ output }: Outcome): Promise<void> {
    if (!SAYS_HEALTHY.test(output)) return;
    const why = (await this.swarmctl(`why --format json ${this.name}`)).output;
    assert.equal(
      (JSON.parse(why) as Diagnosis).verdict,
      'healthy',
      `${output}\nbut why says ${why}`,
    );
  }

  /** The status and body of one request through each node, without retries. */
  answers(path = '/', ...curlFlags: string[]): Promise<string[]> {
    const curl = ['curl', '-gs', '-m', '5', '-w', '%{stderr}%{http_code}', ...curlFlags];
    return Promise.all(
      this.#addresses().map(async (address) => {
        const url = `http://${inUrl(address)}${path}`;
        const { stdout, stderr } = await this.#lab.client(
          ...curl,
          '-H',
          `Host: ${this.name}.test`,
          url,
        );
        return `${stderr} ${stdout}`;
      }),
    );
  }

  async assertServes(site: Site, path = '/', ...curlFlags: string[]): Promise<void> {
    for (const answer of await this.answers(path, ...curlFlags)) assert.equal(answer, pageOf(site));
  }

  /** Requests pages under `path` until the test ends. */
  async startVisitors(path = '/page/'): Promise<void> {
    const args = [`${this.name}.test`, path, ...this.#addresses()];
    const visitors = this.#lab.talkAsClient(process.execPath, '-e', VISITORS, ...args);
    onEnd(this.#t, () => visitors.end());
    await visitors.says(/(200\n){20}/);
  }

  /** Waits until no replaced task runs, since one may still answer on an open connection. */
  settled(): Promise<void> {
    return converges(async () => {
      const format = '{{.DesiredState}} {{.CurrentState}}';
      const tasks = await this.#lab.swarmctl(
        this.#lab.manager,
        'stack',
        'ps',
        this.name,
        '--format',
        format,
      );
      for (const task of lines(tasks)) assert.doesNotMatch(task, /^(Shutdown|Remove) Running/);
    });
  }

  #addresses(): string[] {
    return this.#lab.hosts.map((host) => this.#lab.address(host));
  }
}
