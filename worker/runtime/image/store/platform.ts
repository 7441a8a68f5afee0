import { SwarmError } from '../../../../common/base/errors.ts';
import type { Descriptor, Platform } from './types.ts';

/** Other names of architectures, in Node.js, `uname` and Debian, with the variant that they imply. */
const ALIASES: Readonly<Record<string, readonly [architecture: string, variant?: string]>> = {
  x64: ['amd64'],
  x86_64: ['amd64'],
  'x86-64': ['amd64'],
  ia32: ['386'],
  i386: ['386'],
  aarch64: ['arm64'],
  armhf: ['arm', 'v7'],
  armel: ['arm', 'v6'],
};

/** What a platform without a variant means. */
const DEFAULT_VARIANTS: Readonly<Record<string, string>> = { amd64: 'v1', arm: 'v7', arm64: 'v8' };

const ARCHITECTURES = /^(386|amd64|arm|arm64|loong64|mips(64)?(le)?|ppc64(le)?|riscv64|s390x)$/;
const SYSTEMS =
  /^(aix|android|darwin|(free|net|open)bsd|illumos|linux|macos|solaris|wasi(p1)?|windows)$/;

/** The flags in /proc/cpuinfo that x86-64 levels 2, 3 and 4 add. */
const AMD64_LEVELS = [
  'cx16 lahf_lm popcnt pni sse4_1 sse4_2 ssse3',
  'avx avx2 bmi1 bmi2 f16c fma abm movbe xsave',
  'avx512f avx512bw avx512cd avx512dq avx512vl',
];

/** The platform whose images this machine runs, named as image indexes do. */
export function hostPlatform(arch: string): Platform {
  return { os: 'linux', architecture: arch === 'ppc64' ? 'ppc64le' : (alias(arch)?.[0] ?? arch) };
}

/** `host` with the highest variant that the CPU described by /proc/cpuinfo can run. */
export function withCpuVariant(host: Platform, cpuinfo: string): Platform {
  const field = (name: string) => new RegExp(`^${name}\\s*: (.*)$`, 'm').exec(cpuinfo)?.[1] ?? '';
  if (host.architecture === 'amd64') {
    const flags = new Set(field('flags').split(' '));
    const missing = AMD64_LEVELS.findIndex((level) => level.split(' ').some((f) => !flags.has(f)));
    if (missing === 0) return host;
    return { ...host, variant: `v${(missing < 0 ? AMD64_LEVELS.length : missing) + 1}` };
  }
  if (host.architecture !== 'arm') return host;
  // The kernel reports architecture 7 for the ARMv6 CPU of the first Raspberry Pis.
  const version = /^ARMv6/i.test(field('model name')) ? '6' : /^\d/.exec(field('CPU architecture'));
  return version ? { ...host, variant: `v${version}` } : host;
}

/**
 * Reads `os[/arch[/variant]]` or `arch`; the missing part is the host's. Throws
 * SWM_INVALID_ARGUMENT.
 */
export function parsePlatform(text: string, host: Platform): Platform {
  const parts = text.toLowerCase().split('/');
  const [first = '', architecture, variant] = parts;
  if (parts.length > 3 || !parts.every((part) => /^[\w.-]+$/.test(part))) {
    throw invalidPlatform(`"${text}" is an invalid platform`);
  }
  if (architecture) return canonical({ os: first, architecture, variant });
  const alone = canonical({ os: host.os, architecture: first });
  if (ARCHITECTURES.test(alone.architecture)) return alone;
  if (SYSTEMS.test(first)) return { ...host, os: first };
  throw invalidPlatform(`"${text}": unknown operating system or architecture`);
}

function invalidPlatform(message: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message, {
    hint: 'Use the format os/arch[/variant], as in linux/arm64.',
  });
}

/** The index entries that run on `wanted`, best first. Entries without a platform come last. */
export function rankManifests(manifests: readonly Descriptor[], wanted: Platform): Descriptor[] {
  const order = compatibleWith(wanted);
  const rank = ({ platform }: Descriptor) =>
    platform?.architecture ? order.indexOf(keyOf(platform)) : order.length;
  return manifests.filter((one) => rank(one) >= 0).sort((a, b) => rank(a) - rank(b));
}

/** Whether an image with this config runs on `wanted`. */
export function runsOn(image: Partial<Platform>, wanted: Platform): boolean {
  if (compatibleWith(wanted).includes(keyOf(image))) return true;
  // Many configs omit the variant that their index entry has.
  return (
    !image.variant && keyOf({ ...image, variant: canonical(wanted).variant }) === keyOf(wanted)
  );
}

/** Like `runsOn`, but a 32-bit image does not count as an image for its 64-bit architecture. */
export function isBuiltFor(image: Partial<Platform>, wanted: Platform): boolean {
  return canonical(image).architecture === canonical(wanted).architecture && runsOn(image, wanted);
}

export function platformText(platform: Platform): string {
  const { os, architecture, variant } = platform;
  return variant ? `${os}/${architecture}/${variant}` : `${os}/${architecture}`;
}

/** The keys of the platforms that `wanted` can run, in containerd's order of preference. */
function compatibleWith(wanted: Platform): string[] {
  const { os, architecture, variant = DEFAULT_VARIANTS[architecture] } = canonical(wanted);
  const level = Number(/^v(\d)\b/.exec(variant ?? '')?.[1] ?? 0);
  const levels = (arch: string, from: number, to: number) =>
    Array.from({ length: from - to + 1 }, (_, i) => `${os}/${arch}/v${from - i}`);
  const own = keyOf(wanted);
  if (architecture === 'amd64') return [own, ...levels('amd64', level, 1), `${os}/386/`];
  if (architecture === 'arm') return [own, ...levels('arm', level, 5)];
  if (architecture === 'arm64') return [own, ...levels('arm64', level, 8), ...levels('arm', 8, 5)];
  return [own];
}

/** Equal for all spellings of a platform. */
function keyOf(platform: Partial<Platform>): string {
  const { os, architecture, variant = DEFAULT_VARIANTS[architecture] ?? '' } = canonical(platform);
  return `${os}/${architecture}/${variant}`;
}

function canonical(platform: Partial<Platform>): Platform {
  // An index is not checked field by field, so these may be of any JSON type.
  const lower = (value: unknown) => (typeof value === 'string' ? value.toLowerCase() : '');
  const name = lower(platform.architecture);
  const [architecture, implied] = alias(name) ?? [name];
  const variant = (implied ?? lower(platform.variant)).replace(/^(?=\d)/, 'v');
  return { os: lower(platform.os) || 'linux', architecture, ...(variant ? { variant } : {}) };
}

const alias = (name: string) => (Object.hasOwn(ALIASES, name) ? ALIASES[name] : undefined);
