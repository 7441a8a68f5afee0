// HTTP routes: all of them, those of a service, and one with the checks of `why`.

import { checkLabel, type Diagnosis } from '../../common/api/health/findings.ts';
import type { ApiCertificate, ApiRoute } from '../../common/api/routes.ts';
import type { Route } from '../state/route.ts';
import { stateStatus } from '../state/status.ts';
import { trafficOf } from '../state/traffic.ts';
import { Badge, Card, ErrorMessage, Facts, NotFound, PageHeader, Pending } from '../ui/basics.tsx';
import { useSwarm } from '../ui/context.ts';
import { StackLink } from '../ui/links.tsx';
import { usePolled } from '../ui/requests.ts';
import { Findings } from './findings.tsx';
import {
  CertificateList,
  EntryNodeList,
  RouteList,
  RouteTarget,
  trafficFacts,
} from './route-lists.tsx';

/** Routes times nodes. Beyond it, a list polls the figures of one host only. */
const LIVE_REPORTS_MAX = 5_000;

type Filters = Readonly<Record<string, readonly string[]>>;

interface LiveRoutes {
  readonly routes: readonly ApiRoute[] | undefined;
  readonly error: string | undefined;
}

export function Routes() {
  const { routes, error } = useRoutes({});
  const certificates = usePolled<ApiCertificate[]>(routes?.length ? '/certificates' : undefined);
  const live = routes?.filter(({ Nodes }) => Nodes) ?? [];
  const scope =
    live.length === routes?.length
      ? ''
      : ` (figures of ${live.length} of ${routes?.length} routes)`;
  return (
    <>
      <PageHeader title="Routes" />
      <ErrorMessage error={error ?? certificates.error} />
      {routes ? <RouteList routes={routes} /> : !error && <p aria-busy="true">Loading…</p>}
      {routes?.[0] && certificates.value && <CertificateList certificates={certificates.value} />}
      {live.length > 0 && <EntryNodeList routes={live} title={`Entry nodes${scope}`} />}
    </>
  );
}

export function ServiceRoutes({ id }: { id: string }) {
  const { routes, error } = useRoutes({ service: [id] });
  return routes?.length ? (
    <RouteList title="Routes" routes={routes} />
  ) : (
    <ErrorMessage error={error} />
  );
}

export function RoutePage({ section, id }: Route) {
  const { routes, error } = useRoutes({ host: id.split('/', 1) });
  const route = routes?.find(({ Name }) => Name === id);
  const why = usePolled<Diagnosis>(
    route && `/findings?type=host&object=${encodeURIComponent(route.Host + route.Path)}`,
  );
  if (!routes) return <Pending error={error} />;
  if (!route) return <NotFound noun="route" section={section} />;
  const checks = why.value?.checks?.map(({ name, state, summary }) => [
    checkLabel(name),
    <>
      <Badge {...stateStatus(state)} {...(state === 'skipped' && { tone: 'idle' })} /> {summary}
    </>,
  ]);
  return (
    <>
      <PageHeader title={id} section={section} status={stateStatus(route.State)} />
      <ErrorMessage error={error ?? why.error} />
      <Findings findings={why.value?.findings ?? []} />
      <div class="columns">
        <Card title="Details">
          <Facts
            facts={{
              URL: route.Host.startsWith('*') ? (
                route.URL
              ) : (
                <a href={route.URL} target="_blank" rel="noreferrer">
                  {route.URL}
                </a>
              ),
              Target: <RouteTarget route={route} />,
              Stack: route.Stack && <StackLink name={route.Stack} />,
              Spec: <code>{route.Spec}</code>,
              ...trafficFacts(route.Nodes && trafficOf(route.Nodes)),
            }}
          />
        </Card>
        <Card title="Checks">
          {checks ? (
            <Facts facts={Object.fromEntries(checks)} />
          ) : (
            !why.error && (
              <p class="padded" aria-busy="true">
                Checking…
              </p>
            )
          )}
        </Card>
      </div>
      {route.Nodes && <EntryNodeList routes={[route]} />}
    </>
  );
}

/** The stored routes show at once: an entry node that does not respond delays only the figures. */
function useRoutes(filters: Filters): LiveRoutes {
  const path = (used: Filters) => `/routes?filters=${encodeURIComponent(JSON.stringify(used))}`;
  const { value: stored, error } = usePolled<ApiRoute[]>(path(filters));
  const isLarge = (stored?.length ?? 0) * useSwarm().tables.nodes.size > LIVE_REPORTS_MAX;
  const first = stored?.[0];
  const live = usePolled<ApiRoute[]>(
    first && `${path(isLarge ? { host: [first.Host] } : filters)}&nodes=1`,
  );
  const byName = new Map(live.value?.map((route) => [route.Name, route]));
  return {
    routes: stored?.map((route) => byName.get(route.Name) ?? route),
    error: error ?? live.error,
  };
}
