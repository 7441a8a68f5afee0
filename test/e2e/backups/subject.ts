import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type BackupServer, startS3 } from '../../support/backup-servers.ts';
import type { Conversation } from '../conversation.ts';
import {
  CLIENT_ADDRESS,
  type CommandResult,
  converges,
  image,
  Lab,
  type LabOptions,
  lines,
} from '../lab.ts';
import { startWebhookReceiver } from '../webhook-receiver.ts';

export const PASSWORD = 'canary-password';
const NOISE_BYTES = 2 * 1024 * 1024;

/** Alerts fire only while the cluster has a webhook. */
export async function labWithWebhook(options: LabOptions): Promise<Lab> {
  const lab = await Lab.up(options);
  const { url } = await startWebhookReceiver(lab, lab.manager);
  await lab.swarmctl(lab.manager, 'webhook', 'create', 'ops', url);
  return lab;
}

/** A service with the volumes NAME_a and NAME_b, and its own S3 target, whose transfers can be held. */
export class Subject {
  readonly #lab: Lab;
  readonly #dir: string;
  readonly name: string;
  /** The manager that gets the commands. */
  via: string;
  server!: BackupServer;
  #gate!: Conversation;

  constructor(lab: Lab, name: string, dir: string) {
    this.#lab = lab;
    this.#dir = dir;
    this.name = name;
    this.via = lab.manager;
  }

  /** Ends with a backup of the version `good`. */
  async start(constraint: string): Promise<void> {
    const { name } = this;
    await this.startServer();
    const main = join(import.meta.dirname, 'gate-main.ts');
    const upstream = [CLIENT_ADDRESS, `${this.server.port}`];
    this.#gate = this.#lab.talkAsClient(process.execPath, '--import', 'tsx', main, ...upstream);
    await this.#gateSays(/^port \d+\n/);
    const address = this.server.address.replace(/\d+(?=\/)/, this.#gate.output.replace(/\D/g, ''));
    await this.must(`backup target add ${name} ${address}`);
    const mounts = `--mount src=${name}_a,dst=/a,volume-label=swarm.volume.backup=${name} --mount src=${name}_b,dst=/b`;
    const flags = `--name ${name} --constraint ${constraint} --stop-signal KILL --update-monitor 1ms`;
    await this.must(`service create ${flags} ${mounts} ${image('busybox')} sleep 1d`);
    await this.write('good');
    await this.must(`backup run ${name}_a`);
  }

  async startServer(): Promise<void> {
    const lab = { name: this.#lab.name, host: CLIENT_ADDRESS };
    this.server = await startS3({ lab, dir: this.#dir, port: this.server?.port });
  }

  async stop(): Promise<void> {
    this.#gate?.end();
    await this.server?.stop();
  }

  attempt(line: string): Promise<CommandResult> {
    const { accessKeyId, secretAccessKey } = this.server.credentials;
    const env = `RESTIC_PASSWORD=${PASSWORD} AWS_ACCESS_KEY_ID=${accessKeyId} AWS_SECRET_ACCESS_KEY=${secretAccessKey}`;
    return this.#lab.tryExecWith(`${env} swarmctl ${line}`, this.via, 'sh');
  }

  async must(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(line);
    assert.equal(code, 0, `${line}: ${stdout}\n${stderr}`);
    return stdout;
  }

  home(): Promise<string> {
    return this.must(`service ps -f desired-state=running --format {{.Node}} ${this.name}`);
  }

  async write(version: string): Promise<void> {
    for (const [index, dir] of (await this.#dataDirs()).entries()) {
      await writeFile(join(dir, 'version'), version);
      // The second volume does not fit into the temporary space that the first one frees.
      await writeFile(join(dir, 'noise'), randomBytes((1 + index) * NOISE_BYTES));
    }
  }

  async assertVersion(version: string): Promise<void> {
    for (const dir of await this.#dataDirs())
      assert.equal(await readFile(join(dir, 'version'), 'utf8'), version);
  }

  /** Runs a command, and `fault` while its transfer is held. The fault may await the result. */
  async during(
    line: string,
    fault: (result: Promise<CommandResult>) => Promise<unknown>,
  ): Promise<CommandResult> {
    this.#gate.send('arm\n');
    await this.#gateSays(/arm\n$/);
    const result = this.attempt(line);
    try {
      await this.#gateSays(/held\n$/);
      await fault(result);
    } finally {
      this.#gate.send('release\n');
    }
    return result;
  }

  /** Both the command and an alert must name the cause. */
  async assertBackupFails(cause: RegExp, fault: Parameters<Subject['during']>[1]): Promise<void> {
    await this.write('interrupted');
    const { code, stderr } = await this.during(`backup run ${this.name}_a`, fault);
    assert.match(stderr, cause);
    assert.equal(code, 1);
    await converges(async () => assert.match(await this.#alerts(), cause));
  }

  async assertRestores(version: string): Promise<void> {
    assert.match(await this.must(`backup restore ${this.name}_a --yes`), /^Running: /m);
    await this.assertVersion(version);
  }

  async assertBackupsResume(): Promise<void> {
    await this.must(`backup run ${this.name}_a`);
    await converges(async () => assert.equal(await this.#alerts(), ''));
  }

  async #alerts(): Promise<string> {
    const all = await this.must(
      "alert ls --format '{{.Status}} {{.Kind}} {{.Object}} {{.Summary}}'",
    );
    const isOwn = (line: string) =>
      line.startsWith('firing backup-failed') && line.includes(`${this.name}_`);
    return lines(all).filter(isOwn).join('\n');
  }

  async #dataDirs(): Promise<string[]> {
    const home = await this.home();
    return ['a', 'b'].map((key) => this.#lab.stateFile(home, `volumes/${this.name}_${key}/_data`));
  }

  #gateSays(pattern: RegExp): Promise<void> {
    return converges(async () => assert.match(this.#gate.output, pattern));
  }
}
