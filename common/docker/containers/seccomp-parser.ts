import { errorMessage, invalid } from '../../base/errors.ts';
import { JsonReader } from '../../formats/json/reader.ts';
import { ENGINE_LIMITS } from '../../limits/engine.ts';
import { checkLimit } from '../../limits/limit.ts';
import type { SeccompCondition, SeccompProfile, SeccompRule } from './seccomp-profile.ts';

const ACTION = {
  pattern: /^SCMP_ACT_(ALLOW|ERRNO|KILL|KILL_PROCESS|KILL_THREAD|LOG|NOTIFY|TRACE|TRAP)$/,
  wanted: 'an action, e.g. SCMP_ACT_ERRNO',
};
const COMPARISON = {
  pattern: /^SCMP_CMP_(NE|LT|LE|EQ|GE|GT|MASKED_EQ)$/,
  wanted: 'a comparison, e.g. SCMP_CMP_EQ',
};
const ARCHITECTURE = {
  pattern: /^SCMP_ARCH_[A-Z0-9_]+$/,
  wanted: 'an architecture, e.g. SCMP_ARCH_X86_64',
};
const FLAG = {
  pattern: /^SECCOMP_FILTER_FLAG_[A-Z_]+$/,
  wanted: 'a flag, e.g. SECCOMP_FILTER_FLAG_LOG',
};
const CAPABILITY = { pattern: /^CAP_[A-Z_]+$/, wanted: 'a capability, e.g. CAP_SYS_ADMIN' };
const KERNEL = { pattern: /^\d{1,3}\.\d{1,3}$/, wanted: 'a kernel version, e.g. 4.8' };
const ERRNO_MAX = 4095;
const ARGUMENT_MAX = 5;

/**
 * Parses a seccomp profile in Docker's format. Throws SWM_INVALID_ARGUMENT naming any part that is
 * not understood, because ignoring it could weaken the filter.
 */
export function parseSeccompProfile(text: string): SeccompProfile {
  checkLimit(ENGINE_LIMITS.seccompProfile, 'seccomp profile', text.length);
  try {
    return profileOf(new JsonReader({ profile: JSON.parse(text) }).object('profile'));
  } catch (error) {
    const message = `Decoding seccomp profile failed: ${errorMessage(error)}`;
    throw invalid(message, 'Pass the JSON of a seccomp profile, with defaultAction and syscalls.');
  }
}

function profileOf(json = new JsonReader({})): SeccompProfile {
  const architectures = json.strings('architectures');
  const archMap = json.objects('archMap').map((family) => ({
    architecture: word(family, 'architecture', ARCHITECTURE),
    subArchitectures: words(family, 'subArchitectures', ARCHITECTURE),
  }));
  if (architectures.length > 0 && archMap.length > 0) {
    json.fail('architectures', 'omitted when archMap is set');
  }
  const listenerPath = json.string('listenerPath');
  const listenerMetadata = json.string('listenerMetadata');
  const flags = words(json, 'flags', FLAG);
  return {
    defaultAction: word(json, 'defaultAction', ACTION),
    ...errnoOf(json, 'defaultErrnoRet'),
    ...(archMap.length > 0 ? { archMap } : {}),
    ...(architectures.length > 0
      ? { architectures: words(json, 'architectures', ARCHITECTURE) }
      : {}),
    ...(flags.length > 0 ? { flags } : {}),
    ...(listenerPath ? { listenerPath } : {}),
    ...(listenerMetadata ? { listenerMetadata } : {}),
    syscalls: json.objects('syscalls').map(ruleOf),
  };
}

function ruleOf(json: JsonReader): SeccompRule {
  const names = json.strings('names');
  const name = json.string('name'); // Old profiles have one rule per system call.
  if (names.length > 0 === (name !== '')) json.fail('names', 'set if and only if name is not');
  const args = json.objects('args').map((arg) => ({
    index: within(arg, 'index', ARGUMENT_MAX),
    value: within(arg, 'value', Number.MAX_SAFE_INTEGER),
    valueTwo: within(arg, 'valueTwo', Number.MAX_SAFE_INTEGER),
    op: word(arg, 'op', COMPARISON),
  }));
  const includes = json.object('includes');
  const excludes = json.object('excludes');
  return {
    names: name ? [name] : names,
    action: word(json, 'action', ACTION),
    ...errnoOf(json, 'errnoRet'),
    ...(args.length > 0 ? { args } : {}),
    ...(includes ? { includes: conditionOf(includes) } : {}),
    ...(excludes ? { excludes: conditionOf(excludes) } : {}),
  };
}

function conditionOf(json: JsonReader): SeccompCondition {
  const minKernel = json.has('minKernel') ? word(json, 'minKernel', KERNEL) : '';
  return {
    caps: words(json, 'caps', CAPABILITY),
    arches: json.strings('arches'),
    ...(minKernel ? { minKernel } : {}),
  };
}

function errnoOf<K extends string>(json: JsonReader, key: K): { [key in K]?: number } {
  return json.has(key) ? ({ [key]: within(json, key, ERRNO_MAX) } as { [key in K]: number }) : {};
}

function within(json: JsonReader, key: string, max: number): number {
  const value = json.count(key);
  return value <= max ? value : json.fail(key, `an integer up to ${max}`);
}

interface Kind {
  readonly pattern: RegExp;
  readonly wanted: string;
}

function word(json: JsonReader, key: string, { pattern, wanted }: Kind): string {
  const value = json.string(key);
  return pattern.test(value) ? value : json.fail(key, wanted);
}

function words(json: JsonReader, key: string, { pattern, wanted }: Kind): string[] {
  const values = json.strings(key);
  return values.every((value) => pattern.test(value))
    ? values
    : json.fail(key, `a list, each ${wanted}`);
}
