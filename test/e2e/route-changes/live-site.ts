// Runs drawn steps on a lab, and collects what the oracle objects to.
import assert from 'node:assert/strict';
import { type CommandResult, converges, type Lab, lines, mustSucceed } from '../lab.ts';
import { describeOutcome, type VerifyingClient } from './client.ts';
import type { Report } from './client-main.ts';
import { type Operator, REPLICAS } from './operator.ts';
import { isServed, probesOf, type SiteProbe, violations } from './oracle.ts';
import { FIRST_SITE, type Site, serviceName } from './site.ts';
import type { Action, Command, Step } from './steps.ts';

/** Bounds the message of a step. */
const MAX_FAULTS = 12;

export class LiveSite {
  commands = 0;
  refusals = 0;
  requests = 0;
  readonly #lab: Lab;
  readonly #operator: Operator;
  readonly #client: VerifyingClient;
  /** The sites whose rules may apply now, the newest last. */
  #sites: readonly Site[] = [FIRST_SITE];
  #probes: readonly SiteProbe[] = [];
  #faults: string[] = [];
  #transcript: string[] = [];

  constructor(lab: Lab, operator: Operator, client: VerifyingClient) {
    this.#lab = lab;
    this.#operator = operator;
    this.#client = client;
  }

  get #current(): Site {
    return this.#sites.at(-1) as Site;
  }

  /** Deploys `site` from nothing. Requests are not judged meanwhile. */
  async create(site: Site): Promise<void> {
    this.#sites = [site];
    await converges(async () => mustSucceed(await this.#operator.create(site), ['create']));
    await this.#settle();
    this.#faults = [];
  }

  /** Throws the faults. The site is then at the end of the step all the same, so that later steps count. */
  async run(step: Step): Promise<void> {
    this.#transcript = [`from ${JSON.stringify(this.#current)}`];
    const error = await this.#follow(step).catch((cause: Error) => cause);
    const faults = [...this.#faults.splice(0), ...(error ? [error.message] : [])];
    if (faults.length === 0) return;
    const message = [...faults, '', ...this.#transcript].join('\n');
    if (error) await this.#recreate(step.end);
    assert.fail(message);
  }

  async #follow({ actions, end }: Step): Promise<undefined> {
    for (const action of actions) {
      if (await this.#perform(action)) continue;
      await this.#reachInParts(end);
      break;
    }
    await this.#settle();
  }

  /** Resolves with false if the command was refused, as it may be. */
  async #perform({ command, site, after, exitCode, mayBeRefused }: Action): Promise<boolean> {
    const before = this.#sites;
    const specBefore = mayBeRefused && (await this.#spec());
    await this.#judge('before', before);
    const result = await this.#run(command, site);
    const isRefused =
      mayBeRefused &&
      result.code !== 0 &&
      !/rolled back/.test(result.stdout + result.stderr) &&
      (await this.#spec()) === specBefore;
    if (isRefused) this.refusals++;
    const isExpected = isRefused || result.code === exitCode;
    this.#sites = isRefused ? before : after;
    await this.#judge(`during ${command.verb}`, isRefused ? before : [...before, site, ...after]);
    if (!isExpected) throw new Error(`${command.verb} exited with ${result.code}`);
    await this.#judge(`after ${command.verb}`, this.#sites);
    return !isRefused;
  }

  /** The remedy for a refusal: first the new version under the current access rules, then the rest. */
  async #reachInParts(end: Site): Promise<void> {
    const perform = (command: Command, site: Site) =>
      this.#perform({ command, site, after: [site], exitCode: 0, mayBeRefused: false });
    const { allow, basicAuth, users, cert, owner, path } = this.#current;
    const apply: Command = end.owner.stack
      ? { verb: 'apply', tool: 'stack', flag: '--force' }
      : { verb: 'apply', tool: 'service' };
    const first = { ...end, allow, basicAuth, users, cert, canary: 'none' };
    const isHandover = (owner.stack ?? owner.key) !== (end.owner.stack ?? end.owner.key);
    await (isHandover ? perform({ verb: 'take' }, { ...first, path }) : perform(apply, first));
    await this.#settle();
    await perform(apply, { ...end, users, cert, canary: 'none' });
    if (users !== end.users) await perform({ verb: 'rotate', secret: 'users' }, end);
  }

  async #recreate(end: Site): Promise<void> {
    for (const name of lines(await this.#swarmctl('service ls --format {{.Name}}'))) {
      const [first = '', key] = name.split('_');
      if (first !== 'neighbour')
        await this.#operator.remove(key ? { stack: first, key } : { key: first });
    }
    await this.#operator.run({ verb: 'rotate', secret: 'users' }, end, end);
    await this.create({ ...end, canary: 'none' });
  }

  async #run(command: Command, site: Site): Promise<CommandResult> {
    const current = this.#current;
    const changes = Object.entries(site).filter(([key, value]) => {
      return JSON.stringify(value) !== JSON.stringify(current[key as keyof Site]);
    });
    const note = (text: string) => this.#transcript.push(`${new Date().toISOString()} ${text}`);
    note(`${JSON.stringify(command)} ${JSON.stringify(Object.fromEntries(changes))}`);
    const result = await this.#operator.run(command, site, current);
    const output = [...lines(result.stdout).slice(-4), ...lines(result.stderr).slice(-8)];
    note([`exit code ${result.code}`, ...output].join('\n    '));
    this.commands++;
    return result;
  }

  /** Waits until only the current site runs and is served, so that no change passes by having no effect. */
  async #settle(): Promise<void> {
    const site = this.#current;
    await converges(async () => {
      const report = await this.#judge('settling', this.#sites);
      const seen = report.filter(({ probe }) => probe.endsWith('(new)')).map(describeOutcome);
      assert.ok(isServed(report, site), `expected version ${site.version}, ${site.tls}: ${seen}`);
      const list = `service ps --format {{.CurrentState}} ${serviceName(site.owner)}`;
      const states = lines(await this.#swarmctl(list));
      const running = states.filter((state) => state.startsWith('Running'));
      assert.equal(running.length, REPLICAS, states.join());
    });
  }

  async #judge(phase: string, sites: readonly Site[]): Promise<Report> {
    const sent = this.#probes;
    this.#probes = probesOf(this.#current);
    const report = await this.#client.report(this.#probes);
    for (const { count } of report) this.requests += count;
    const faults = violations(report, sent, sites).map((fault) => `${phase}: ${fault}`);
    if (this.#faults.length < MAX_FAULTS) this.#faults.push(...faults);
    return report;
  }

  async #spec(): Promise<string> {
    const name = serviceName(this.#current.owner);
    const [{ Spec, PreviousSpec }] = JSON.parse(await this.#swarmctl(`service inspect ${name}`));
    return JSON.stringify([Spec, PreviousSpec]);
  }

  #swarmctl(line: string): Promise<string> {
    return this.#lab.swarmctl(this.#lab.manager, ...line.split(' '));
  }
}
