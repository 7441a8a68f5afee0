// Sums of the entry nodes' figures.
import type { ApiRoute, ApiRouteNode } from '../../common/api/routes.ts';
import { groupBy } from '../../common/base/group-by.ts';
import { compareNames } from './format.ts';

export interface Traffic {
  readonly requests: number;
  readonly clientErrors: number;
  readonly serverErrors: number;
  /** Weighted by requests; undefined without any. */
  readonly latencyMs: number | undefined;
}

export interface EntryNodeRow {
  readonly id: string;
  readonly name: string;
  /** Empty if it serves any of the routes: one broken route is not the node's fault. */
  readonly error: string;
  readonly traffic: Traffic;
}

export function trafficOf(reports: readonly ApiRouteNode[]): Traffic {
  const sum = (read: (report: ApiRouteNode) => number | undefined) =>
    reports.reduce((total, report) => total + (read(report) ?? 0), 0);
  const requests = sum(({ Requests }) => Requests);
  return {
    requests,
    clientErrors: sum(({ Responses }) => Responses['4xx']),
    serverErrors: sum(({ Responses }) => Responses['5xx']),
    latencyMs: requests > 0 ? sum((one) => one.LatencyMs * one.Requests) / requests : undefined,
  };
}

/** Nodes with an error come first. */
export function entryNodeRows(routes: readonly Pick<ApiRoute, 'Nodes'>[]): EntryNodeRow[] {
  const byNode = groupBy(
    routes.flatMap(({ Nodes = [] }) => Nodes),
    ({ NodeID }) => NodeID,
  );
  return Array.from(byNode, ([id, reports]) => ({
    id,
    name: reports[0]?.NodeName ?? id,
    error: reports.every((report) => report.Error) ? (reports[0]?.Error ?? '') : '',
    traffic: trafficOf(reports),
  })).sort((a, b) => Number(!a.error) - Number(!b.error) || compareNames(a.name, b.name));
}
