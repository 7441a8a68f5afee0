import assert from 'node:assert/strict';
import type { Conversation } from '../conversation.ts';
import { converges, type Lab } from '../lab.ts';
import type { Outcome, Probe, Report } from './client-main.ts';

/** Runs `client-main.ts` on the machine outside the swarm. */
export class VerifyingClient {
  readonly #process: Conversation;
  #reports = 0;

  constructor(lab: Lab, caFile: string, addresses: readonly string[]) {
    const program = ['--import', 'tsx', `${import.meta.dirname}/client-main.ts`];
    this.#process = lab.talkAsClient(process.execPath, ...program, caFile, ...addresses);
  }

  /** What became of the requests since the previous call. `probes` are sent from now on. */
  async report(probes: readonly Probe[]): Promise<Report> {
    const index = this.#reports++;
    this.#process.send(`${JSON.stringify(probes)}\n`);
    const line = await converges(async () => {
      const { output } = this.#process;
      return output.split('\n').slice(0, -1)[index] ?? assert.fail('the client does not report');
    });
    assert.match(line, /^\[/, this.#process.output.slice(-2000));
    return JSON.parse(line);
  }

  async stop(): Promise<void> {
    this.#process.end();
    await this.#process.ended();
  }
}

export function isOk({ result }: Outcome): boolean {
  return result.startsWith('ok ');
}

export function describeOutcome({ probe, result, count, firstAt }: Outcome): string {
  return `${probe}: ${count} × ${result}, from ${firstAt}`;
}
