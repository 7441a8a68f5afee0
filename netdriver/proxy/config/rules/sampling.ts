import { FINE_BOUNDS_MS, fineBucketOf } from '../../../../common/workloads/samples/latency.ts';
import type { HostRoute } from '../../../../proto/gen/swarm/routes.ts';
import { VIA_FALLBACK } from '../companions.ts';
import { section, when } from '../syntax.ts';
import { IS_DISGUISED_ERROR, IS_NOT_FOUND } from './disguised-errors.ts';
import { IS_FORCED, IS_SPLIT } from './split.ts';

// Sampled routes count their requests in stick tables, which outlive servers and tell versions apart.

export const TABLES = { requests: 'requests', latencies: 'latencies', holds: 'holds' } as const;

function table(name: string, expiry: string, data: string): string {
  return section(`backend ${name}`, [
    `stick-table type string len 160 size 1m expire ${expiry} store ${data}`,
  ]);
}

export const SAMPLING_TABLES = [
  // Started, open, answered and failed. An entry that expires and returns between two reads hides
  // a request, so the expiry is long and no common period.
  table(TABLES.requests, '431m', 'conn_cnt,conn_cur,gpc0,gpc1'),
  // The number of responses in a bucket, the sum of their milliseconds, and those with 404 and with 400.
  table(TABLES.latencies, '47s', 'conn_cnt,gpt0,gpc0,gpc1'),
  table(TABLES.holds, '10s', 'conn_cur'),
];

/** From milliseconds to a bucket; the first match wins. */
export const BUCKET_LINES = [
  ...FINE_BOUNDS_MS.map((bound, bucket) => `:${bound - 1} ${bucket}`),
  `0: ${FINE_BOUNDS_MS.length}`,
];

export interface SampleKey {
  readonly serviceId: string;
  /** Empty if the route was not split. */
  readonly canaryId: string;
  readonly version: 'stable' | 'canary' | 'forced';
  /** Of `FINE_BOUNDS_MS`. Only in the table of latencies. */
  readonly bucket: number;
}

export function parseSampleKey(key: string): SampleKey {
  const [serviceId = '', canaryId = '', version, , bucket = 0, scale] = key.split('/');
  return {
    serviceId,
    canaryId,
    version: version === 'canary' || version === 'forced' ? version : 'stable',
    // A worker that an earlier release started counts in the wider buckets.
    bucket: scale ? Number(bucket) : fineBucketOf(Number(bucket)),
  };
}

/** The last rules of a backend, so that refused requests do not count. `$BUCKETS` is the path of the bucket map. */
export function samplingRules({ serviceId, canaryHeader }: HostRoute): string[] {
  const isSound = `{ status lt 500 } !${IS_DISGUISED_ERROR}`;
  const hasFailedOver = `${IS_SPLIT} ${VIA_FALLBACK}`;
  return [
    ...when(
      canaryHeader,
      `http-request set-var(txn.version) str(forced) if ${IS_FORCED}`,
      // Retries are counted per backend, so these would be charged to the other requests.
      `http-request disable-l7-retry if ${IS_FORCED}`,
    ),
    // Apart, because open WebSockets would hide the requests that ended without a response.
    'http-request set-var(req.kind) str(upgrade) if { req.hdr(upgrade) -m found }',
    `http-request set-var(txn.sample) str(${serviceId}),concat(/,txn.canary),concat(/,txn.version),concat(/,req.kind)`,
    `http-request track-sc2 var(txn.sample) table ${TABLES.requests}`,
    'http-request set-var(txn.sampled_at) date(0,ms)',
    'http-response set-var(res.ms) date(0,ms),sub(txn.sampled_at)',
    'http-response set-var(res.bucket) "var(res.ms),map_int($BUCKETS)"',
    // A basic-auth login has taken sc1, and goes without a latency.
    `http-response track-sc1 var(txn.sample),concat(/,res.bucket,/fine) table ${TABLES.latencies} unless { status 101 }`,
    'http-response sc-set-gpt0(1) sc1_get_gpt0,add(res.ms)',
    `http-response sc-inc-gpc0(1) if ${IS_NOT_FOUND}`,
    'http-response sc-inc-gpc1(1) if { status 400 }',
    `http-response sc-inc-gpc0(2) unless { status ge 500 } || ${IS_DISGUISED_ERROR} || ${hasFailedOver}`,
    ...when(canaryHeader, `http-response sc-inc-gpc1(2) if ${isSound} ${hasFailedOver}`),
    // Only these rules also see HAProxy's own errors, and before 2.8 they have no sc-inc-gpc1.
    `http-after-response set-var(txn.failures) sc2_inc_gpc1 if { status ge 500 } || ${IS_DISGUISED_ERROR}`,
  ];
}
