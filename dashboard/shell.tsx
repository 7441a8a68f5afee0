// The frame of a session: the state stream, navigation and routing.

import type { FunctionComponent } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Caller, isAllowed } from '../common/api/access/roles.ts';
import type { Watch } from '../common/api/dashboard.ts';
import { mergedByCause } from '../common/api/health/by-cause.ts';
import { ActionHost } from './actions/action.tsx';
import { logOut, StateStream } from './connection/index.ts';
import { NewService } from './editor/editor.tsx';
import { Audit } from './pages/audit.tsx';
import { BackupTargetPage } from './pages/data/backup-target.tsx';
import { Backups } from './pages/data/backups.tsx';
import { Images } from './pages/data/images.tsx';
import { Volumes } from './pages/data/volumes.tsx';
import { Jobs } from './pages/jobs.tsx';
import { NetworkPage, Networks } from './pages/networks.tsx';
import { NodePage, Nodes } from './pages/nodes.tsx';
import { Overview } from './pages/overview.tsx';
import { RoutePage, Routes } from './pages/routes.tsx';
import { Secrets } from './pages/secrets.tsx';
import { ServicePage } from './pages/service.tsx';
import { Services } from './pages/services.tsx';
import { StackPage } from './pages/stacks/stack.tsx';
import { Stacks } from './pages/stacks/stacks.tsx';
import { UserPage, Users } from './pages/users.tsx';
import { lookUp, type NamedRows, refOf } from './state/names.ts';
import { href, NEW_SERVICE, parseRoute, type Route } from './state/route.ts';
import { SEVERITY_TONES } from './state/status.ts';
import { Swarm } from './state/swarm.ts';
import { Badge, Banner, Brand, NotAllowed, NotFound } from './ui/basics.tsx';
import { PageContext, useAllowed, useSwarm } from './ui/context.ts';
import { ThemeSelect } from './ui/theme.tsx';

interface Section {
  readonly path: string;
  readonly title: string;
  /** Without `Detail`, a name in the location filters it. */
  readonly List: FunctionComponent<Route>;
  readonly Detail?: FunctionComponent<Route>;
  readonly isAdminOnly?: boolean;
}

const SECTIONS: readonly Section[] = [
  { path: '', title: 'Overview', List: Overview },
  { path: 'nodes', title: 'Nodes', List: Nodes, Detail: NodePage },
  { path: 'stacks', title: 'Stacks', List: Stacks, Detail: StackPage },
  { path: 'services', title: 'Services', List: Services, Detail: ServicePage },
  { path: 'jobs', title: 'Jobs', List: Jobs, Detail: ServicePage },
  { path: 'routes', title: 'Routes', List: Routes, Detail: RoutePage },
  { path: 'networks', title: 'Networks', List: Networks, Detail: NetworkPage },
  { path: 'volumes', title: 'Volumes', List: Volumes },
  { path: 'backups', title: 'Backups', List: Backups, Detail: BackupTargetPage },
  { path: 'images', title: 'Images', List: Images },
  { path: 'secrets', title: 'Secrets', List: Secrets },
  { path: 'users', title: 'Users', List: Users, Detail: UserPage, isAdminOnly: true },
  { path: 'audit', title: 'Audit', List: Audit, isAdminOnly: true },
];

/** Messages within this time cause one render. */
const RENDER_DELAY_MS = 100;

export function Shell({ caller }: { caller: Caller }) {
  const [swarm] = useState(() => new Swarm());
  const route = useRoute(swarm);
  useStateStream(swarm, watchOf(swarm, route));
  const main = useRef<HTMLElement>(null);
  const pageKey = href(route.section, route.id);
  const shownKey = useRef(pageKey);
  // As after a page load, the keyboard and screen readers continue at the top of the new page.
  useLayoutEffect(() => {
    if (shownKey.current === pageKey) return;
    shownKey.current = pageKey;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  });
  return (
    <PageContext.Provider value={{ swarm, caller }}>
      <div class="shell">
        <header class="sidebar">
          <button type="button" class="skip" onClick={() => main.current?.focus()}>
            Skip to content
          </button>
          <Brand />
          <Navigation caller={caller} swarm={swarm} current={route.section} />
          <div class="account">
            <p class="muted">
              {caller.Name} · {caller.Role}
            </p>
            <ThemeSelect />
            {/* The session ends in this browser even if the request fails. */}
            <button type="button" onClick={() => logOut().catch(() => undefined)}>
              Log out
            </button>
          </div>
        </header>
        <main ref={main} tabIndex={-1}>
          {swarm.outage && (
            <Banner tone="warn">
              Connection lost: {swarm.outage}. This page may be stale. Reconnecting…
            </Banner>
          )}
          <ActionHost key={pageKey}>
            <Page route={route} />
          </ActionHost>
        </main>
      </div>
    </PageContext.Provider>
  );
}

function Page({ route }: { route: Route }) {
  const swarm = useSwarm();
  const isAdmin = useAllowed('admin');
  const section = SECTIONS.find(({ path }) => path === route.section);
  if (!section) return <NotFound noun="page" />;
  if (section.isAdminOnly && !isAdmin) return <NotAllowed title={section.title} requires="admin" />;
  // The findings arrive first, and the overview shows them without waiting for the rows.
  if (!swarm.isLoaded && section.List !== Overview) return <p aria-busy="true">Loading…</p>;
  if (section.List === Services && route.id === NEW_SERVICE) return <NewService />;
  const table = tableOf(swarm, route.section);
  if (table && lookUp(table, route.id).length > 1) {
    return (
      <>
        <Banner tone="warn">
          Several {section.path} are called {route.id}. Choose one.
        </Banner>
        <section.List {...route} />
      </>
    );
  }
  const View = (route.id && section.Detail) || section.List;
  return <View {...route} />;
}

function Navigation({ caller, swarm, current }: { caller: Caller; swarm: Swarm; current: string }) {
  const isAdmin = isAllowed(caller, 'admin', undefined);
  const problems = mergedByCause(swarm.diagnosis?.findings ?? []).filter(
    ({ severity }) => severity !== 'info',
  );
  return (
    <nav aria-label="Sections">
      {SECTIONS.filter(({ isAdminOnly }) => isAdmin || !isAdminOnly).map(({ path, title }) => (
        <a key={path} href={href(path)} aria-current={path === current ? 'page' : undefined}>
          {title}
          {path === '' && problems[0] && (
            <Badge tone={SEVERITY_TONES[problems[0].severity]} label={`${problems.length}`} />
          )}
        </a>
      ))}
    </nav>
  );
}

/** Only these sections have IDs in old links, or names that may be ambiguous. */
function tableOf({ tables }: Swarm, section: string): NamedRows | undefined {
  if (section === 'services' || section === 'jobs') return tables.services;
  return section === 'nodes' || section === 'networks' ? tables[section] : undefined;
}

/** `route` with the object's name, however the location refers to it. */
function canonical(swarm: Swarm, route: Route): Route {
  const table = tableOf(swarm, route.section);
  const [object, other] = table ? lookUp(table, route.id) : [];
  if (table && object && !other) return { ...route, id: refOf(table, object.id) };
  // The form's location in earlier releases.
  const isForm = swarm.isLoaded && route.section === 'services' && route.id === 'new';
  return isForm ? { ...route, id: NEW_SERVICE } : route;
}

function watchOf(swarm: Swarm, { section, id, tab }: Route): Watch {
  const isService = section === 'services' || section === 'jobs';
  if (isService && id) return { serviceId: lookUp(swarm.tables.services, id)[0]?.id };
  const memory = section === 'services' || (section === 'stacks' && id !== '' && tab === '');
  return { nodes: memory || section === '' || section === 'nodes', memory };
}

function useRoute(swarm: Swarm): Route {
  const [, setChanges] = useState(0);
  useLayoutEffect(() => {
    const update = () => setChanges((count) => count + 1);
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const given = parseRoute(location.hash);
  const route = canonical(swarm, given);
  useLayoutEffect(() => {
    if (route.id !== given.id)
      history.replaceState(null, '', href(route.section, route.id, route.tab));
  });
  return route;
}

function useStateStream(swarm: Swarm, { nodes, memory, serviceId }: Watch): void {
  const [, setRenders] = useState(0);
  const stream = useRef<StateStream>();
  useLayoutEffect(() => {
    let isScheduled = false;
    const renderSoon = () => {
      if (isScheduled) return;
      isScheduled = true;
      setTimeout(() => {
        isScheduled = false;
        setRenders((count) => count + 1);
      }, RENDER_DELAY_MS);
    };
    stream.current = new StateStream({
      onOpen: () => swarm.connected(),
      onMessage: (message) => {
        swarm.apply(message);
        renderSoon();
      },
      onClose: (reason) => {
        swarm.disconnected(reason);
        renderSoon();
      },
    });
    return () => stream.current?.close();
  }, []);
  useEffect(() => {
    swarm.usage.watchService(serviceId);
    // Nodes are not sampled for a tab that nobody sees.
    const watch = () => stream.current?.watch(document.hidden ? {} : { nodes, memory, serviceId });
    watch();
    document.addEventListener('visibilitychange', watch);
    return () => document.removeEventListener('visibilitychange', watch);
  }, [nodes, memory, serviceId]);
}
