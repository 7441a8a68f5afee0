import assert from 'node:assert/strict';
import { converges } from '../../e2e/lab.ts';
import { eventually } from '../../support/eventually.ts';
import type { Hosts } from '../storm/hosts.ts';
import { Background, LACK_OF_SPACE } from './background.ts';
import type { Step } from './calendar.ts';
import { explainedShare, sampleFigures } from './figures.ts';
import { History } from './history.ts';
import { User } from './user.ts';

const MAX_CONSECUTIVE_FAILURES = 5;
const MAX_UNEXPLAINED_SHARE = 0.05;
/** `system df` and `du` see different moments, so they get several attempts to agree. */
const EXPLAIN_TIMEOUT_MS = 15_000;

/** Runs the steps of a year, and prints their progress. */
export class Year {
  readonly history = new History();
  readonly #hosts: Hosts;
  readonly #deploys: number;
  readonly #user: User;
  readonly #background: Background;
  readonly #failures: string[] = [];
  readonly #start = performance.now();
  #version = 0;
  #tables = 0;

  constructor(hosts: Hosts, deploys: number) {
    this.#hosts = hosts;
    this.#deploys = deploys;
    this.#user = new User(hosts, deploys);
    this.#background = new Background(hosts);
  }

  /** Returns the failures. Only a lack of space or a broken cluster ends the year early. */
  async run(steps: readonly Step[], signal: AbortSignal): Promise<string[]> {
    await this.#user.addBackupTarget();
    let consecutive = 0;
    for (const step of steps) {
      const failure = await this.#attempt(step);
      if (step.kind === 'deploy') consecutive = failure ? consecutive + 1 : 0;
      if (
        signal.aborted ||
        LACK_OF_SPACE.test(failure ?? '') ||
        consecutive >= MAX_CONSECUTIVE_FAILURES
      ) {
        if (step.kind !== 'sample') await this.#attempt({ kind: 'sample' });
        return [...this.#failures, `aborted at deploy ${this.#version} of ${this.#deploys}`];
      }
    }
    return [...this.#failures, ...this.history.leaks()];
  }

  async #attempt(step: Step): Promise<string | undefined> {
    try {
      await this.#perform(step);
      if (step.kind !== 'deploy' && step.kind !== 'sample')
        this.#print(`${Object.values(step).join(' ')}: ok`);
      return undefined;
    } catch (error) {
      const failure = `${step.kind} failed: ${error instanceof Error ? error.message : error}`;
      this.#print(failure);
      this.#failures.push(`deploy ${this.#version}: ${failure}`);
      return failure;
    }
  }

  #perform(step: Step): Promise<void> {
    switch (step.kind) {
      case 'deploy':
        this.#version = step.version;
        return this.#user.deploy(step.version, step.release);
      case 'restore':
        return this.#user.restore();
      case 'drain':
        return this.#user.drain();
      case 'reboot':
        return this.#user.reboot(step.host);
      case 'rollback':
        return this.#user.rollback();
      case 'remove-kept':
        return this.#user.removeKeptCopies();
      case 'explain-disk':
        return this.#explainDisk();
      case 'check-schedules':
        return this.#background.checkSchedules();
      case 'sample':
        return this.#sample();
    }
  }

  async #explainDisk(): Promise<void> {
    for (const host of this.#hosts.names) {
      await eventually(async () => {
        const share = await explainedShare(this.#hosts.lab, host);
        const result = `system df explains ${(100 * share).toFixed(1)} % on ${host}`;
        assert.ok(Math.abs(1 - share) <= MAX_UNEXPLAINED_SHARE, result);
        this.#print(result);
      }, EXPLAIN_TIMEOUT_MS);
    }
  }

  async #sample(): Promise<void> {
    const figures = await converges(() => sampleFigures(this.#hosts, this.#user.repository));
    this.history.add(this.#version, figures);
    const column = (suffix: string) =>
      figures
        .filter(({ name }) => name.endsWith(suffix))
        .map(({ value }) => value.toFixed(0))
        .join(' ');
    const runs = await this.#background.summary();
    this.#print(`disks and Raft ${column('disk MB')} MB, heaps ${column('heap MB')} MB, ${runs}`);
    if (this.#tables < 2 && 4 * this.#version >= (this.#tables + 1) * this.#deploys) {
      this.#tables++;
      console.log(`\n${this.history.table()}\n`);
    }
    await this.#background.checkSpace();
  }

  #print(text: string): void {
    const seconds = ((performance.now() - this.#start) / 1_000).toFixed(0);
    console.log(`${seconds.padStart(5)} s  deploy ${this.#version}: ${text}`);
  }
}
