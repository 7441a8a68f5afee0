import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Api } from '../../bench/support/api.ts';
import type { Lab } from '../../e2e/lab.ts';

import { RELEASES } from '../releases.ts';

/** Response bodies of the API, by path. */
export type Responses = Record<string, unknown>;

/** What a release said of the state that it wrote. */
export interface Report {
  /** Milliseconds since the epoch. Tests set the daemons' clocks to it, so no certificate expires. */
  readonly writtenAt: number;
  readonly unlockKey: string;
  readonly responses: Responses;
  /** Absent for releases below feature level 2. */
  readonly level2?: Level2Report;
  /** Absent for releases below feature level 3. */
  readonly level3?: Level3Report;
  /** Absent for releases below feature level 4. */
  readonly level4?: Level4Report;
}

export interface Level2Report {
  /** Of the user `ci`. */
  readonly tokens: { readonly valid: string; readonly revoked: string };
  readonly audit: readonly string[];
}

export interface Level3Report {
  /** SHA-256 fingerprints, by routed host. */
  readonly certificates: Readonly<Record<string, string>>;
  readonly standbyTakenAt: string;
}

export interface Level4Report {
  /** As in `Level3Report`, of a host that has kept a removed secret's certificate. */
  readonly certificates: Readonly<Record<string, string>>;
  /** The name of the last full standby copy of `emptied`, which is a volume of the worker. */
  readonly keptVolume: string;
  /** The ID of its last full backup. */
  readonly keptBackup: string;
}

/** The backup target's address. Each host has its own /srv, so only the manager reaches it. */
export const REPOSITORY = '/srv/backups';

/** Disk space that the engine sets aside, and what containerd's process leaves. */
const EXCLUDED = ['reserve', 'containerd.log'];
/** overlayfs keeps part of a layer in extended attributes. */
const TAR = ['--numeric-owner', '--xattrs', '--xattrs-include=trusted.*'];

/** The files in `fixtures/<commits joined by "+">`: written by the first commit, then run by the others. */
export class Fixture {
  readonly name: string;
  readonly directory: string;
  /** Only a single release has one. */
  readonly backup: string | undefined;
  readonly reportFile: string;

  constructor(commits: readonly string[]) {
    this.name = commits.join('+');
    // Not relative to this file, which unit tests run from dist/.
    this.directory = resolve('test/compat/state/fixtures', this.name);
    this.backup = commits.length === 1 ? join(this.directory, 'backup.tar') : undefined;
    this.reportFile = join(this.directory, 'report.json');
  }

  report(): Report {
    return JSON.parse(readFileSync(this.reportFile, 'utf8')) as Report;
  }

  /** For `cluster.sh clock`. Ten minutes on: later than all that the fixture has, and earlier than any renewal. */
  clockOffset(): string {
    const seconds = Math.round((this.report().writtenAt - Date.now()) / 1000) + 600;
    return seconds < 0 ? `${seconds}` : `+${seconds}`;
  }

  /** Archives the state directory of a host that is off. */
  pack(lab: Lab, host: string): void {
    const excluded = EXCLUDED.map((name) => `--exclude=${name}`);
    const source = ['-C', lab.stateFile(host, ''), '.'];
    execFileSync('tar', ['-czf', this.#archive(host), ...TAR, ...excluded, ...source]);
  }

  /** Extracts a host's state directory, or only `members` of it, into an empty directory. */
  unpack(host: string, target: string, members: readonly string[] = []): void {
    execFileSync('tar', ['-xzf', this.#archive(host), ...TAR, '-C', target, ...members]);
  }

  packRepository(lab: Lab): void {
    const source = ['-C', lab.file(lab.manager, ''), `.${REPOSITORY}`];
    execFileSync('tar', ['-czf', this.#archive('repository'), ...TAR, ...source]);
  }

  unpackRepository(lab: Lab): void {
    this.unpack('repository', lab.file(lab.manager, ''));
  }

  #archive(name: string): string {
    return join(this.directory, `${name}.tar.gz`);
  }
}

export const RELEASE_FIXTURES = RELEASES.map(({ commit }) => new Fixture([commit]));
/** Has `format` 1, and files that 333c462d never migrated. */
export const UPGRADED_FIXTURE = new Fixture(['582bb62b', '333c462d']);
export const FIXTURES = [...RELEASE_FIXTURES, UPGRADED_FIXTURE];

/** What the manager answers to GET for each of `paths`. */
export async function fetchResponses(lab: Lab, paths: readonly string[]): Promise<Responses> {
  const api = new Api(lab.socket(lab.manager).replace('unix://', ''));
  try {
    const responses: Responses = {};
    for (const path of paths) responses[path] = await api.call('GET', `/v1.43${path}`);
    return responses;
  } finally {
    api.close();
  }
}
