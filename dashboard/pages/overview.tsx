// The first page: what is wrong, then the size and load of the swarm.

import { mergedByCause } from '../../common/api/health/by-cause.ts';
import { plural } from '../state/format.ts';
import { href } from '../state/route.ts';
import { SEVERITY_TONES, type Tone, taskCounts, tasksTone } from '../state/status.ts';
import { Banner, EmptyCard, PageHeader } from '../ui/basics.tsx';
import { UsageCharts } from '../ui/charts.tsx';
import { useSwarm } from '../ui/context.ts';
import { Findings } from './findings.tsx';
import { NodeList } from './nodes.tsx';
import { StackList } from './stacks/stacks.tsx';

export function Overview() {
  const { diagnosis, isLoaded } = useSwarm();
  if (!diagnosis) return <p aria-busy="true">Loading…</p>;
  const { omitted, status } = diagnosis;
  const findings = mergedByCause(diagnosis.findings);
  const problems = findings.filter(({ severity }) => severity !== 'info');
  const badge = problems[0] && {
    tone: SEVERITY_TONES[problems[0].severity],
    label: plural(problems.length, 'problem'),
  };
  return (
    <>
      <PageHeader title="Overview" status={badge} />
      {!badge && (
        <Banner tone="ok">
          <strong>No problems.</strong> {status}
        </Banner>
      )}
      <Findings findings={findings} />
      {omitted > 0 && <p class="muted">Not shown: {plural(omitted, 'more finding')}.</p>}
      {isLoaded && <Summary />}
    </>
  );
}

function Summary() {
  const swarm = useSwarm();
  const nodes = swarm.tables.nodes.values();
  const managers = nodes.filter(({ manager }) => manager);
  const services = swarm.longRunningServices();
  return (
    <>
      <div class="tiles">
        <Tile
          section="nodes"
          label="Nodes ready"
          count={nodes.filter(({ state }) => state === 'ready').length}
          of={nodes.length}
        />
        <Tile
          section="nodes"
          label="Managers reachable"
          count={managers.filter(({ manager }) => manager !== 'unreachable').length}
          of={managers.length}
        />
        <Tile
          section="services"
          label="Services fully up"
          count={
            services.filter(
              ({ id, progress }) =>
                progress !== 'converging' && swarm.healthOf(id).verdict !== 'failing',
            ).length
          }
          of={services.length}
        />
        <Tile
          section="services"
          label="Tasks running"
          {...taskCounts(services)}
          tone={tasksTone(services)}
        />
      </div>
      {swarm.tables.services.size === 0 && (
        <EmptyCard
          title="Nothing is deployed yet"
          command="swarmctl stack deploy -f compose.yaml NAME"
        >
          Deploy a Compose file, and its services appear here.
        </EmptyCard>
      )}
      {swarm.tables.stacks.size > 0 && <StackList title="Stacks" />}
      <UsageCharts
        series={swarm.usage.total}
        nodes={nodes.filter(({ state }) => state === 'ready')}
      />
      <NodeList title="Nodes" />
    </>
  );
}

function Tile(props: { section: string; label: string; count: number; of: number; tone?: Tone }) {
  const { section, label, count, of, tone = count < of ? 'warn' : 'ok' } = props;
  return (
    <a class={`card padded tile ${tone === 'warn' ? 'tone-warn' : ''}`} href={href(section)}>
      <span class="muted">{label}</span>
      <strong>
        {count.toLocaleString('en')} / {of.toLocaleString('en')}
      </strong>
    </a>
  );
}
