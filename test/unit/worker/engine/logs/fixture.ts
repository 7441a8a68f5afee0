import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { systemRandom } from '../../../../../common/base/random.ts';
import { createLogger } from '../../../../../common/log/logger.ts';
import { ContainerLogs } from '../../../../../worker/engine/logs/container-logs.ts';
import type { ContainerRecord } from '../../../../../worker/engine/record/record.ts';
import type { LogFile } from '../../../../../worker/runtime/io/log-file.ts';
import type { LogOptions } from '../../../../../worker/runtime/io/log-reader.ts';
import { HurriedClock } from '../../../../support/hurried-clock.ts';

export const ID = 'c0ffee'.padEnd(64, '1');

export const numbered = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, index) => `${from + index}\n`).join('');

/** The log subsystem of a node with one container, in a temporary directory. */
export class LogNode {
  readonly dir = mkdtempSync(join(tmpdir(), 'swarm-logs-'));
  readonly containerDir = join(this.dir, ID);
  readonly journalSocket = join(this.dir, 'journal');
  readonly clock = new HurriedClock();
  dropped = 0;
  logs = this.#newLogs();
  record = {} as ContainerRecord;
  log: LogFile | undefined;

  constructor(t: TestContext) {
    mkdirSync(this.containerDir);
    t.after(async () => {
      await this.#stop();
      rmSync(this.dir, { recursive: true, force: true });
    });
  }

  async run(Type: string, Config: Record<string, string> = {}): Promise<LogFile> {
    this.record = {
      id: ID,
      name: 'web',
      imageId: 'sha256:abc',
      createdAt: 0,
      config: {
        Image: 'app:1',
        Cmd: ['serve', '-v'],
        Env: ['STAGE=prod', 'NOTE=a\nb', 'SECRET=x'],
        Labels: { 'com.example.team': 'blue' },
      },
      hostConfig: { LogConfig: { Type, Config } },
    } as unknown as ContainerRecord;
    return this.start();
  }

  async start(): Promise<LogFile> {
    this.log = await this.logs.open(this.record);
    assert.ok(this.log);
    return this.log;
  }

  async print(text: string | Buffer, stream: 'stdout' | 'stderr' = 'stdout'): Promise<void> {
    this.log?.append(stream, Buffer.from(text as string));
    await this.log?.drained();
  }

  async read(options: Partial<LogOptions> = {}): Promise<Buffer> {
    const all = { stdout: true, stderr: true, follow: false, ...options };
    const chunks: Buffer[] = [];
    for await (const { data } of this.logs.read(this.record, this.log, all)) chunks.push(data);
    return Buffer.concat(chunks);
  }

  async restartDaemon({ isRunning }: { isRunning: boolean }): Promise<void> {
    await this.#stop();
    this.logs = this.#newLogs();
    this.log = undefined;
    if (isRunning) await this.start();
    await this.logs.resume(() => this.record);
  }

  async #stop(): Promise<void> {
    await this.log?.close();
    await this.logs.stop();
  }

  #newLogs(): ContainerLogs {
    const onLogsDropped = (_: string, lines: number) => {
      this.dropped += lines;
    };
    return new ContainerLogs(
      { clock: this.clock, random: systemRandom, logger: createLogger('silent'), onLogsDropped },
      {
        containersDir: this.dir,
        spoolsDir: join(this.dir, 'spools'),
        journalSocket: this.journalSocket,
      },
    );
  }
}
