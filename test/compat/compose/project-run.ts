import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import type { Api } from '../../bench/support/api.ts';
import { type CommandResult, converges, type Lab, REGISTRY } from '../../e2e/lab.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { containersOf, readAssignments } from './assignments.ts';
import type { Platform } from './platforms.ts';
import { Probes } from './probes.ts';
import { composeFile, FILES, isJob, type Project, type Service } from './project.ts';
import type { Assignments, Step, StepRecord, Transcript } from './transcript.ts';

const NO_COMMAND: CommandResult = { code: 0, stdout: '', stderr: '' };

/** Takes one project through the steps on one platform. */
export class ProjectRun {
  readonly #project: Project;
  readonly #platform: Platform;
  readonly #lab: Lab;
  readonly #api: Api;
  readonly #probes: Probes;
  readonly #directory = new ProjectDirectory();
  readonly #steps: StepRecord[] = [];
  #assignments: Assignments = { subnets: [], vips: {}, containers: {} };

  constructor(project: Project, platform: Platform, lab: Lab, api: Api) {
    this.#project = project;
    this.#platform = platform;
    this.#lab = lab;
    this.#api = api;
    this.#probes = new Probes(project);
    this.#directory.write('.env', 'TOKEN="a token"\n');
    for (const [name, mode] of Object.entries(FILES)) {
      this.#directory.write(name, name.endsWith('.sh') ? '#!/bin/sh\n' : 'PRIVATE KEY\n');
      chmodSync(`${this.#directory.path}/${name}`, mode);
    }
    execFileSync('chown', ['-R', '1000:1000', this.#directory.path]);
  }

  get transcript(): Transcript {
    return { assignments: this.#assignments, steps: this.#steps };
  }

  /** A reboot concerns all projects, so the caller starts it. A failed step ends the project. */
  async take(step: Step, reboot?: Promise<void>): Promise<void> {
    if (this.#steps.some(({ code }) => code !== 0)) return;
    this.#probes.begin(step);
    await reboot;
    const { code, stdout, stderr } = await this.#act(step);
    const record = { step, code, output: `${stderr}\n${stdout}`, events: this.#probes.events };
    try {
      if (code === 0) await this.#observe(step);
      this.#steps.push(record);
    } catch (error) {
      this.#steps.push({ ...record, code: 1, output: `${record.output}\n${error}` });
    }
  }

  close(): void {
    this.#probes.close();
    this.#directory.remove();
  }

  async #act(step: Step): Promise<CommandResult> {
    if (step === 'crash') this.#probes.send('crash');
    if (step === 'crash' || step === 'reboot') return NO_COMMAND;
    const { program, deploy } = this.#platform;
    const release = step === 'up' ? 1 : 2;
    const control = this.#probes.path;
    this.#directory.compose(composeFile(this.#project, { registry: REGISTRY, control, release }));
    const words = step === 'up' || step === 'redeploy' ? deploy : [step];
    return this.#lab.tryExec('manager', 'env', '-C', this.#directory.path, ...program, ...words);
  }

  async #observe(step: Step): Promise<void> {
    const probes = this.#probes;
    await converges(() => this.#assertSettled(step));
    if (step === 'up') {
      const isSwarm = this.#platform.name === 'stack';
      this.#assignments = await readAssignments(this.#api, this.#project.name, isSwarm);
      probes.listNames(this.#assignments.containers);
    }
    probes.send(step === 'up' ? 'survey' : 'call');
    await converges(async () => {
      for (const [run, service] of probes.running)
        assert.ok(this.#reported(run, 'answered'), `${service} does not answer`);
    });
  }

  async #assertSettled(step: Step): Promise<void> {
    const { name, services } = this.#project;
    const { running } = this.#probes;
    for (const [run, service] of running)
      assert.ok(this.#reported(run, 'start'), `${service} has not stopped`);
    for (const [key, service] of Object.entries(services)) {
      const count = [...running.values()].filter((one) => one === key).length;
      assert.ok(count >= this.#awaited(service, step), `${key} has not started`);
    }
    const containers = await containersOf(this.#api, name);
    assert.equal(containers.length, running.size, 'a container is starting or stopping');
    assert.ok(!containers.some((one) => one.isStarting), 'a health check has not passed');
  }

  #awaited(service: Service, step: Step): number {
    if (isJob(service) || step === 'stop' || step === 'down') return 0;
    if ((step === 'crash' || step === 'reboot') && !this.#platform.restarts(service, step))
      return 0;
    return service.scale ?? 1;
  }

  #reported(run: string, kind: string): boolean {
    return this.#probes.events.some((event) => event.run === run && event.kind === kind);
  }
}
