import type * as Api from '../../../../common/api/workloads/service-metrics.ts';
import {
  comparisonToApi,
  demandToApi,
} from '../../../../common/workloads/policies/figures-to-api.ts';
import {
  type ServiceMetricsResponse,
  VersionSeries,
} from '../../../../proto/gen/swarm/service_metrics.ts';
import { rfc3339 } from '../../http/time.ts';

/** All that a 32-bit float keeps. */
const DIGITS = 6;

export function serviceMetricsToApi(
  id: string,
  metrics: ServiceMetricsResponse,
): Api.ServiceMetrics {
  const { comparison, demands, series } = metrics;
  return {
    ID: id,
    Comparison: comparison && comparisonToApi(comparison),
    Demands: demands.map(demandToApi),
    Series: series && {
      Start: rfc3339(series.start),
      StepMs: series.stepMs,
      Stable: versionToApi(series.stable),
      Canary: series.canary && versionToApi(series.canary),
      Releases: series.releases.map(({ at, kind, image }) => ({
        At: rfc3339(at),
        Kind: kind,
        Image: image,
      })),
    },
  };
}

function versionToApi(series = VersionSeries.create()): Api.VersionSeries {
  return {
    Requests: series.requests.map(valueToApi),
    Errors: series.errors.map(valueToApi),
    MedianMs: series.medianMs.map(valueToApi),
    P95Ms: series.p95Ms.map(valueToApi),
    CPUCores: series.cpuCores.map(valueToApi),
    Replicas: series.replicas.map(valueToApi),
  };
}

function valueToApi(value: number): number | null {
  return Number.isFinite(value) ? Number(value.toPrecision(DIGITS)) : null;
}
