import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  hostPlatform,
  isBuiltFor,
  parsePlatform,
  platformText,
  rankManifests,
  runsOn,
  withCpuVariant,
} from '../../../../worker/runtime/image/store/platform.ts';

const AMD64 = hostPlatform('x64');
const platform = (text: string) => {
  const [os = '', architecture = '', variant] = text.split('/');
  return { os, architecture, ...(variant ? { variant } : {}) };
};

test('platforms are read in every spelling, with the host’s for a missing part', () => {
  const cases = {
    linux: 'linux/amd64',
    arm64: 'linux/arm64',
    'Linux/X86_64': 'linux/amd64',
    'linux/aarch64': 'linux/arm64',
    'linux/i386': 'linux/386',
    'linux/armhf': 'linux/arm/v7',
    'linux/arm/6': 'linux/arm/v6',
  };
  for (const [text, wanted] of Object.entries(cases)) {
    assert.equal(platformText(parsePlatform(text, AMD64)), wanted);
  }
  for (const text of ['a/b/c/d', 'linux/', 'linux/*', 'linux/amd64,linux/arm64']) {
    assert.throws(() => parsePlatform(text, AMD64), /invalid platform/);
  }
  assert.throws(() => parsePlatform('amd46', AMD64), /unknown operating system or architecture/);
});

test('index entries are ranked as containerd ranks them', () => {
  const offered = 'amd64/v4 386 amd64/v2 amd64 arm/v6 arm/v7 arm64/v8 arm64/v9'.split(' ');
  const entries = offered.map((digest) => ({
    mediaType: '',
    digest,
    size: 0,
    platform: platform(`linux/${digest}`),
  }));
  const cases = {
    'linux/amd64': 'amd64 386',
    'linux/amd64/v3': 'amd64/v2 amd64 386',
    'linux/amd64/v4': 'amd64/v4 amd64/v2 amd64 386',
    'linux/arm': 'arm/v7 arm/v6',
    'linux/arm/v6': 'arm/v6',
    'linux/arm/v5': '',
    'linux/arm64': 'arm64/v8 arm/v7 arm/v6',
    'linux/s390x': '',
    'windows/amd64': '',
  };
  for (const [wanted, order] of Object.entries(cases)) {
    const ranked = rankManifests(entries, platform(wanted)).map(({ digest }) => digest);
    assert.equal(ranked.join(' '), order, wanted);
  }
});

test('the CPU decides the variant', () => {
  const v2 = 'flags\t\t: fpu cx16 lahf_lm popcnt pni sse4_1 sse4_2 ssse3';
  const v3 = `${v2} avx avx2 bmi1 bmi2 f16c fma abm movbe xsave`;
  const v4 = `${v3} avx512f avx512bw avx512cd avx512dq avx512vl`;
  const variants = ['flags\t: fpu', `${v2} avx`, v3, v4].map(
    (info) => withCpuVariant(AMD64, info).variant,
  );
  assert.deepEqual(variants, [undefined, 'v2', 'v3', 'v4']);
  const arm = (model: string) =>
    withCpuVariant(hostPlatform('arm'), `model name\t: ${model}\nCPU architecture: 7\n`).variant;
  assert.deepEqual([arm('ARMv7 Processor'), arm('ARMv6-compatible processor')], ['v7', 'v6']);
});

test('an image config without a variant matches any', () => {
  assert.ok(runsOn(platform('linux/arm'), platform('linux/arm/v6')));
  assert.ok(!runsOn(platform('linux/arm/v7'), platform('linux/arm/v6')));
  assert.ok(runsOn(platform('linux/386'), AMD64));
  assert.ok(!isBuiltFor(platform('linux/386'), AMD64));
  assert.ok(isBuiltFor(platform('linux/arm64/v8'), platform('linux/aarch64')));
});
