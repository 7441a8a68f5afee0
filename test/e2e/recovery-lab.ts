// @covers manager/cluster/backup manager/data/recovery swarmd/recovery swarmctl/data/recovery

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type BackupServer, startS3 } from '../support/backup-servers.ts';
import { ProjectDirectory } from '../support/project-directory.ts';
import { CLIENT_ADDRESS, type CommandResult, Lab, type LabOptions } from './lab.ts';

/** A lab without a registry, with an S3 server as its target `offsite`, and machines to recover on. */
export class RecoveryLab {
  readonly files = new ProjectDirectory();
  readonly lab: Lab;
  readonly s3: BackupServer;
  /** The options that open the target. */
  readonly access: readonly string[];
  readonly #hosts: string[];

  private constructor(lab: Lab, s3: BackupServer) {
    this.lab = lab;
    this.s3 = s3;
    this.#hosts = [...lab.hosts];
    const { accessKeyId, secretAccessKey } = s3.credentials;
    const keys = `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`;
    this.access = [
      ...['--s3-credentials', this.write('s3.env', keys)],
      ...['--password-file', this.write('password', 'canary-password')],
    ];
  }

  static async up(options: LabOptions): Promise<RecoveryLab> {
    const lab = await Lab.up({ ...options, registry: false });
    const s3 = await startS3({ lab: { name: lab.name, host: CLIENT_ADDRESS } });
    return new RecoveryLab(lab, s3);
  }

  async down(): Promise<void> {
    this.files.remove();
    await this.s3.stop();
    await this.lab.down();
  }

  /** Returns the path, which all hosts can read. */
  write(name: string, text: string): string {
    this.files.write(name, text);
    return join(this.files.path, name);
  }

  async addTarget(): Promise<void> {
    const { lab, s3, access } = this;
    await lab.swarmctl(lab.manager, 'backup', 'target', 'add', 'offsite', s3.address, ...access);
  }

  /** A fresh machine, with a new name and address. */
  async addHost(role: 'manager' | 'worker'): Promise<string> {
    const host = (await this.lab.verb('add', role, '--bare')).split('\n').at(-1)!;
    this.#hosts.push(host);
    return host;
  }

  address(host: string): string {
    return CLIENT_ADDRESS.replace(/1$/, `${11 + this.#hosts.indexOf(host)}`);
  }

  recover(host: string, ...flags: string[]): Promise<CommandResult> {
    return this.lab.trySwarmctl(host, ...this.recoverArgs(host), ...flags);
  }

  recoverArgs(host: string, address = this.s3.address): string[] {
    return ['backup', 'recover', address, ...this.access, '--advertise-addr', this.address(host)];
  }

  /** Runs the join command in `output`. */
  async join(host: string, output: string): Promise<void> {
    const command = /swarmctl (join --token .*)/.exec(output)?.[1];
    assert.ok(command, output);
    await this.lab.swarmctl(host, ...command.split(' '), '--advertise-addr', this.address(host));
  }
}
