// The frame of a session: the state stream, navigation and routing.

import type { FunctionComponent } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Caller, isAllowed } from '../common/access.ts';
import type { Watch } from '../common/dashboard.ts';
import { ActionHost } from './actions/action.tsx';
import { logOut, StateStream } from './connection/index.ts';
import { NewService } from './editor/editor.tsx';
import { Audit } from './pages/audit.tsx';
import { Jobs } from './pages/jobs.tsx';
import { NetworkPage, Networks } from './pages/networks.tsx';
import { NodePage, Nodes } from './pages/nodes.tsx';
import { Overview } from './pages/overview.tsx';
import { RoutePage, Routes } from './pages/routes.tsx';
import { ServicePage } from './pages/service.tsx';
import { Services } from './pages/services.tsx';
import { StackPage, Stacks } from './pages/stacks.tsx';
import { Volumes } from './pages/volumes.tsx';
import { href, NEW_SERVICE, parseRoute, type Route } from './state/route.ts';
import { SEVERITY_TONES } from './state/status.ts';
import { Swarm } from './state/swarm.ts';
import { Badge, Banner, Brand, NotFound } from './ui/basics.tsx';
import { PageContext } from './ui/context.ts';
import { ThemeSelect } from './ui/theme.tsx';

interface Section {
  readonly path: string;
  readonly title: string;
  readonly List: FunctionComponent;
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
  { path: 'audit', title: 'Audit', List: Audit, isAdminOnly: true },
];

/** Messages within this time cause one render. */
const RENDER_DELAY_MS = 100;

export function Shell({ caller }: { caller: Caller }) {
  const route = useRoute();
  const swarm = useLiveSwarm(watchOf(route));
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
            <Page route={route} isLoaded={swarm.isLoaded} />
          </ActionHost>
        </main>
      </div>
    </PageContext.Provider>
  );
}

function Page({ route, isLoaded }: { route: Route; isLoaded: boolean }) {
  const section = SECTIONS.find(({ path }) => path === route.section);
  if (!section) return <NotFound noun="page" />;
  // The findings arrive first, and the overview shows them without waiting for the rows.
  if (!isLoaded && section.List !== Overview) return <p aria-busy="true">Loading…</p>;
  if (section.List === Services && route.id === NEW_SERVICE) return <NewService />;
  return route.id && section.Detail ? <section.Detail {...route} /> : <section.List />;
}

function Navigation({ caller, swarm, current }: { caller: Caller; swarm: Swarm; current: string }) {
  const isAdmin = isAllowed(caller, 'admin', undefined);
  const problems = swarm.diagnosis?.findings.filter(({ severity }) => severity !== 'info') ?? [];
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

function watchOf({ section, id }: Route): Watch {
  const isService =
    id !== '' && id !== NEW_SERVICE && (section === 'services' || section === 'jobs');
  return isService ? { serviceId: id } : { nodes: section === '' || section === 'nodes' };
}

function useRoute(): Route {
  const [hash, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const update = () => setHash(location.hash);
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  return parseRoute(hash);
}

function useLiveSwarm({ nodes, serviceId }: Watch): Swarm {
  const [swarm] = useState(() => new Swarm());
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
    const watch = () => stream.current?.watch(document.hidden ? {} : { nodes, serviceId });
    watch();
    document.addEventListener('visibilitychange', watch);
    return () => document.removeEventListener('visibilitychange', watch);
  }, [nodes, serviceId]);
  return swarm;
}
