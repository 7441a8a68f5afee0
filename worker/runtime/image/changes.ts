import { posix } from 'node:path';
import { SwarmError } from '../../../common/errors.ts';
import { IMAGE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { ContainerConfig } from '../config-types.ts';
import { healthcheckOf } from './healthcheck.ts';

type Draft = Partial<ContainerConfig>;

/**
 * Applies the Dockerfile instructions of `import --change` and `commit --change` to `base`. Throws
 * SWM_INVALID_ARGUMENT.
 */
export function applyChanges(changes: readonly string[], base: Draft = {}): Draft {
  checkLimit(IMAGE_LIMITS.changes, 'changes', changes.length);
  const given = changes.map(parseChange);
  const sets = (name: string) => given.some((change) => change.name === name);
  // The command of before belongs to the entry point of before.
  const start = sets('ENTRYPOINT') && !sets('CMD') ? { ...base, Cmd: null } : base;
  // A copy, whose maps the instructions extend in place: they may be large.
  let config: Draft = structuredClone(start);
  for (const { argument, instruction } of given) {
    config = { ...config, ...instruction(argument, config) };
  }
  return config;
}

function parseChange(change: string) {
  checkLimit(IMAGE_LIMITS.change, 'changes', change.length);
  const [, word = '', argument = ''] = /^\s*(\w+)\s+(.*)$/s.exec(change) ?? [];
  const name = word.toUpperCase();
  const instruction = instructions[name];
  if (instruction) return { name, argument: argument.trim(), instruction };
  throw new SwarmError('SWM_INVALID_ARGUMENT', `${word || change} is not a valid change command`);
}

const instructions: Readonly<Record<string, (argument: string, config: Draft) => Draft>> = {
  CMD: (argument) => ({ Cmd: command(argument) }),
  ENTRYPOINT: (argument) => ({ Entrypoint: command(argument) }),
  ENV: (argument, { Env }) => {
    const given = pairs(argument);
    const replaced = new Set(given.map(([key]) => `${key}=`));
    const isReplaced = (entry: string) => replaced.has(entry.slice(0, entry.indexOf('=') + 1));
    const kept = (Env ?? []).filter((entry) => !isReplaced(entry));
    return { Env: [...kept, ...given.map(([key, value]) => `${key}=${value}`)] };
  },
  EXPOSE: (argument, { ExposedPorts }) => ({
    ExposedPorts: Object.assign(ExposedPorts ?? {}, keys(argument.split(/\s+/).map(withProtocol))),
  }),
  LABEL: (argument, { Labels }) => ({
    Labels: Object.assign(Labels ?? {}, Object.fromEntries(pairs(argument))),
  }),
  HEALTHCHECK: (argument) => ({ Healthcheck: healthcheckOf(argument, command) }),
  ONBUILD: (argument, { OnBuild }) => ({ OnBuild: [...(OnBuild ?? []), argument] }),
  STOPSIGNAL: (argument) => ({ StopSignal: argument }),
  USER: (argument) => ({ User: argument }),
  VOLUME: (argument, { Volumes }) => ({
    Volumes: Object.assign(Volumes ?? {}, keys(jsonList(argument) ?? argument.split(/\s+/))),
  }),
  WORKDIR: (argument, { WorkingDir }) => ({
    WorkingDir: posix.resolve('/', WorkingDir ?? '', argument),
  }),
};

function command(argument: string): string[] {
  return jsonList(argument) ?? ['/bin/sh', '-c', argument];
}

function jsonList(argument: string): string[] | undefined {
  if (!argument.startsWith('[')) return undefined;
  try {
    const list: unknown = JSON.parse(argument);
    const strings = Array.isArray(list) && list.every((item) => typeof item === 'string');
    return strings ? list : undefined;
  } catch {
    return undefined;
  }
}

/** `a=b "c=d e"`, or the old form `a b c` for the one pair a, "b c". */
function pairs(argument: string): [string, string][] {
  const words = argument.match(/(?:[^\s"']+|"[^"]*"|'[^']*')+/g) ?? [];
  if (!words[0]?.includes('=')) {
    const [key = '', ...rest] = argument.split(/\s+/);
    return [[key, rest.join(' ')]];
  }
  return words.map((word) => {
    const plain = word.replace(/["']/g, '');
    const at = plain.indexOf('=');
    return at < 0 ? [plain, ''] : [plain.slice(0, at), plain.slice(at + 1)];
  });
}

const withProtocol = (port: string): string => (port.includes('/') ? port : `${port}/tcp`);

const keys = (names: readonly string[]): Record<string, object> =>
  Object.fromEntries(names.map((name) => [name, {}]));
