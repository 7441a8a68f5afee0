import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { parseSeccompProfile } from '../../../../common/docker/containers/seccomp-parser.ts';
import { defaultSeccompProfile } from '../../../../worker/runtime/oci/seccomp-default.ts';
import { compileSeccomp } from '../../../../worker/runtime/oci/seccomp-filter.ts';
import { type FilterOf, verdictLines } from './seccomp-verdicts.ts';

const DOCKERS = 'test/unit/worker/runtime/docker-seccomp.txt';

const ours: FilterOf = (granted, arch) =>
  compileSeccomp(defaultSeccompProfile(), granted, { arch, kernel: '6.1.0-13-amd64', x32: true });

describe('the default seccomp profile', () => {
  const [, ...expected] = readFileSync(DOCKERS, 'utf8').trimEnd().split('\n');
  const calls = expected.flatMap((line) => /^(\w+):/.exec(line)?.[1] ?? []);

  it('is Docker’s, call by call, on each architecture and with each capability', () => {
    assert.ok(calls.includes('io_uring_setup') && calls.length > 450);
    assert.deepEqual(verdictLines(ours, calls), expected);
  });

  it('allows no call that is not known', () => {
    const all = defaultSeccompProfile().syscalls.flatMap(({ names }) => names);
    assert.deepEqual(
      all.filter((name) => !calls.includes(name)),
      [],
    );
    assert.equal(defaultSeccompProfile().defaultAction, 'SCMP_ACT_ERRNO');
  });

  it('leaves out an architecture that the kernel does not have', () => {
    const machine = { arch: 'x64', kernel: '6.1.0', x32: false };
    const { architectures } = compileSeccomp(defaultSeccompProfile(), [], machine);
    assert.deepEqual(architectures, ['SCMP_ARCH_X86_64', 'SCMP_ARCH_X86']);
  });

  it('lets nobody trace where that leads around the filter', () => {
    const names = (kernel: string) =>
      compileSeccomp(defaultSeccompProfile(), [], {
        arch: 'x64',
        kernel,
        x32: true,
      }).syscalls.flatMap((rule) => rule.names);
    assert.ok(!names('4.7.10').includes('ptrace'));
    assert.ok(names('4.8.0-rc1').includes('ptrace'));
    assert.ok(names('10.0').includes('ptrace'));
  });
});

describe('a seccomp profile of the user', () => {
  const machine = { arch: 'arm64', kernel: '5.10.0', x32: false };
  const rule = { names: ['read'], action: 'SCMP_ACT_ALLOW' };
  const of = (syscalls: object[], more: object = {}) =>
    parseSeccompProfile(JSON.stringify({ defaultAction: 'SCMP_ACT_ERRNO', syscalls, ...more }));

  it('counts where its conditions hold', () => {
    const conditions: [object, boolean][] = [
      [{ includes: { arches: ['arm64'], caps: ['CAP_KILL'], minKernel: '5.10' } }, true],
      [{ includes: { arches: ['amd64'] } }, false],
      [{ includes: { caps: ['CAP_KILL', 'CAP_BPF'] } }, false],
      [{ includes: { minKernel: '5.11' } }, false],
      [{ excludes: { arches: ['amd64'], caps: ['CAP_BPF'], minKernel: '6.0' } }, true],
      [{ excludes: { arches: ['arm64'] } }, false],
      [{ excludes: { caps: ['CAP_BPF', 'CAP_KILL'] } }, false],
      [{ excludes: { minKernel: '4.8' } }, false],
    ];
    for (const [condition, holds] of conditions) {
      const { syscalls } = compileSeccomp(of([{ ...rule, ...condition }]), ['CAP_KILL'], machine);
      assert.deepEqual(syscalls, holds ? [rule] : [], JSON.stringify(condition));
    }
  });

  it('keeps all that runc understands', () => {
    const args = [{ index: 1, value: 2 ** 32, valueTwo: 0, op: 'SCMP_CMP_MASKED_EQ' }];
    const archMap = [
      { architecture: 'SCMP_ARCH_X86_64', subArchitectures: ['SCMP_ARCH_X86'] },
      { architecture: 'SCMP_ARCH_AARCH64', subArchitectures: ['SCMP_ARCH_ARM'] },
    ];
    const common = { defaultErrnoRet: 38, flags: ['SECCOMP_FILTER_FLAG_LOG'] };
    const profile = of(
      [
        { ...rule, args, errnoRet: 5 },
        { name: 'write', action: 'SCMP_ACT_LOG' },
      ],
      {
        archMap,
        ...common,
      },
    );
    assert.deepEqual(compileSeccomp(profile, [], machine), {
      defaultAction: 'SCMP_ACT_ERRNO',
      ...common,
      architectures: ['SCMP_ARCH_AARCH64', 'SCMP_ARCH_ARM'],
      syscalls: [
        { ...rule, errnoRet: 5, args },
        { names: ['write'], action: 'SCMP_ACT_LOG' },
      ],
    });
    const own = of([], { architectures: ['SCMP_ARCH_S390'], archMap: null });
    assert.deepEqual(compileSeccomp(own, [], machine).architectures, ['SCMP_ARCH_S390']);
  });

  const malformed: [string, () => unknown, RegExp][] = [
    ['no JSON', () => parseSeccompProfile('{'), /JSON/],
    ['no object', () => parseSeccompProfile('[]'), /profile must be an object, found \[\]/],
    ['nothing', () => parseSeccompProfile('null'), /defaultAction must be an action/],
    ['an empty one', () => parseSeccompProfile('{}'), /defaultAction must be an action/],
    ['an unknown action', () => of([{ ...rule, action: 'DENY' }]), /syscalls\[0\]\.action must be/],
    ['a rule without calls', () => of([{ action: 'SCMP_ACT_ALLOW' }]), /syscalls\[0\]\.names/],
    ['a call twice', () => of([{ ...rule, name: 'read' }]), /syscalls\[0\]\.names/],
    ['a seventh argument', () => of([{ ...rule, args: [{ index: 6 }] }]), /index must be/],
    [
      'a value that JavaScript would round',
      () => of([{ ...rule, args: [{ index: 0, value: 2 ** 60, op: 'SCMP_CMP_EQ' }] }]),
      /value must be an integer up to/,
    ],
    ['a bad kernel', () => of([{ ...rule, includes: { minKernel: '4' } }]), /minKernel must be/],
    ['a bad capability', () => of([{ ...rule, excludes: { caps: ['KILL'] } }]), /caps must be/],
    [
      'two lists of architectures',
      () =>
        of([], {
          architectures: ['SCMP_ARCH_X86'],
          archMap: [{ architecture: 'SCMP_ARCH_X86_64' }],
        }),
      /architectures must be omitted/,
    ],
  ];
  for (const [what, read, reason] of malformed) {
    it(`is refused with ${what}`, () => {
      assert.throws(read, { code: 'SWM_INVALID_ARGUMENT', message: reason });
      assert.throws(read, /^SwarmError: Decoding seccomp profile failed: /);
    });
  }
});
