import type { LimitTable } from './limit.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * Options of `swarmd`, and files that `swarmctl` reads. A daemon refuses to start with options over a
 * limit; on a reload it keeps its running configuration. YAML aliases are never expanded.
 */
export const CONFIG_FILE_LIMITS = {
  daemonFile: { subject: '`swarmd.yaml`', max: 128 * KIB, unit: 'bytes' },
  daemonFileDepth: { subject: 'nesting in `swarmd.yaml`', max: 16, unit: 'levels' },
  optionValues: { subject: 'values of one daemon option', max: 1_024 },
  optionLength: {
    subject: 'all values of one daemon option together',
    max: 64 * KIB,
    unit: 'characters',
  },
  resourceAmount: {
    subject: 'amount of a generic resource of a node',
    max: Number.MAX_SAFE_INTEGER,
  },
  cdiSpec: { subject: 'CDI spec file', max: MIB, unit: 'bytes' },
  cdiSpecs: { subject: 'CDI spec files in one directory', max: 1_024 },
  contextArchive: { subject: 'archive of `context import`', max: 4 * MIB, unit: 'bytes' },
  contextEndpoints: { subject: 'hosts that a context tries after its own', max: 64 },
  clientFile: {
    subject: "env file, label file, seccomp profile, PEM file or Docker's `config.json`",
    max: 4 * MIB,
    unit: 'bytes',
  },
} as const satisfies LimitTable;
