/** The inputs on which the loader is compared with `docker compose config --format json`. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { MemoryOptions } from '../memory-host.ts';

export const DIRECTORY = 'test/unit/swarmctl/compose/oracle';
const SHARED = '../shared/data/compose';
/** Other projects' files. They are not in the repository, so only digests of their models are. */
export const SAMPLES = existsSync(SHARED) ? realpathSync(SHARED) : resolve(SHARED);
export const REFUSED = 'refused';

export interface Case {
  readonly name: string;
  /** By name, relative to `/app`. */
  readonly files: Record<string, string>;
  readonly options: MemoryOptions;
}

export interface Sample {
  readonly name: string;
  readonly cwd: string;
  readonly file: string;
  readonly stdin?: string;
}

export interface Answers {
  readonly cases: Record<string, unknown>;
  readonly samples: Record<string, unknown>;
}

export function recordedAnswers(): Answers {
  return JSON.parse(readFileSync(join(DIRECTORY, 'expected.json'), 'utf8'));
}

/**
 * In a file of cases, `=== NAME | ARGUMENTS` starts a case and its `compose.yaml`, and `+++ PATH`
 * another file of that case.
 */
export function ownCases(): Case[] {
  const names = readdirSync(DIRECTORY).filter((name) => name.endsWith('.cases'));
  return names.sort().flatMap((name) => parseCases(readFileSync(join(DIRECTORY, name), 'utf8')));
}

function parseCases(text: string): Case[] {
  const [, ...sections] = text.split(/^=== /m);
  return sections.map((section) => {
    const [, name = '', args = '', body = ''] =
      /^(.*?)(?: \| (.*))?\n([\s\S]*)/.exec(section) ?? [];
    const [main = '', ...rest] = body.split(/^\+\+\+ (.*)\n/m);
    const files: Record<string, string> = main.trim() ? { 'compose.yaml': main } : {};
    for (let i = 0; i < rest.length; i += 2) files[rest[i] as string] = rest[i + 1] as string;
    return { name, files, options: parseOptions(args.split(' ').filter(Boolean)) };
  });
}

function parseOptions(args: string[]): MemoryOptions {
  const [one, many] = [{ type: 'string' }, { type: 'string', multiple: true }] as const;
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      file: many,
      'env-file': many,
      profile: many,
      env: many,
      directory: one,
      name: one,
      cwd: one,
    },
  });
  const { file, 'env-file': envFiles, profile, env = [], ...rest } = values;
  const variables = Object.fromEntries(env.map((pair) => pair.split(/=(.*)/, 2)));
  return {
    ...rest,
    files: file,
    envFiles,
    profiles: profile,
    services: positionals,
    env: variables,
  };
}

/** Each Compose file by itself, and each env file as the `env_file` of a service. */
export function samples(): Sample[] {
  if (!existsSync(SAMPLES)) return [];
  const names = readdirSync(SAMPLES, { recursive: true, encoding: 'utf8' }).sort();
  return names.flatMap((name) => {
    const [cwd, file] = [join(SAMPLES, dirname(name)), basename(name)];
    if (/\.ya?ml$/.test(name)) return [{ name, cwd, file }];
    if (!name.endsWith('.env')) return [];
    return [{ name, cwd, file: '-', stdin: `services: {app: {image: app, env_file: ${file}}}` }];
  });
}

/** A digest of each service and of each other section, so that a mismatch says where to look. */
export function digests(json: string): Record<string, string> {
  const { services, ...sections } = JSON.parse(json.replaceAll(SAMPLES, '/samples'));
  const parts = [
    ...Object.entries(sections),
    ...Object.entries(services).map(([name, service]) => [`services.${name}`, service] as const),
  ];
  const digest = (value: unknown) =>
    createHash('sha256').update(canonicalJson(value)).digest('hex').slice(0, 12);
  return Object.fromEntries(parts.map(([name, value]) => [name, digest(value)]));
}

export function canonicalJson(data: unknown): string {
  return JSON.stringify(data, (_key, value) =>
    typeof value !== 'object' || value === null || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))),
  );
}
