import type { LimitTable } from './limit.ts';

const MIB = 1024 * 1024;

/** The audit log of one node, the records in the Raft store, and `GET /audit`. */
export const AUDIT_LIMITS = {
  storedRecords: {
    subject: 'audit records in the Raft store; the user with the most loses the oldest',
    max: 8_192,
  },
  storedBytes: {
    subject: 'audit records in the Raft store, in total',
    max: 2 * MIB,
    unit: 'bytes',
  },
  changeBytes: {
    subject: 'audit records of changes and execs on a node; the oldest are deleted',
    max: 32 * MIB,
    unit: 'bytes',
  },
  otherBytes: {
    subject: 'audit records of sensitive reads, of failures and of refusals on a node, each',
    max: 4 * MIB,
    unit: 'bytes',
  },
  unwritten: {
    subject: 'audit records of each kind held in memory while the disk is full',
    max: 2_000,
  },
  field: {
    subject: 'a field of an audit record; the middle of a longer one is omitted',
    max: 300,
    unit: 'characters',
  },
  refusals: {
    subject: 'refusals recorded per client in 10 seconds; the rest are counted',
    max: 50,
  },
  refusedClients: {
    subject: 'clients with their own refusal limit in 10 seconds; the rest share one',
    max: 10,
  },
  records: {
    subject: 'audit records in one response',
    max: 5_000,
    hint: 'Use --since and --until to read the log in parts.',
  },
} as const satisfies LimitTable;
