// Findings: what is wrong, why, and the action that helps.
import { useState } from 'preact/hooks';
import type { ServiceRow } from '../../common/api/dashboard.ts';
import type { Diagnosis, Finding, FindingAction } from '../../common/api/health/findings.ts';
import { Activate } from '../actions/nodes.tsx';
import { Promote, Restart, RollBack, RunNow, Scale } from '../actions/services.tsx';
import { filterRows, pageOf } from '../state/paging.ts';
import { href } from '../state/route.ts';
import { findingStatus } from '../state/status.ts';
import { Badge, Time } from '../ui/basics.tsx';
import { useAllowed, useSwarm } from '../ui/context.ts';
import { NodeLink, ServiceLink, StackLink } from '../ui/links.tsx';
import { Pager } from '../ui/list.tsx';
import { useResource } from '../ui/requests.ts';

/** Each finding may fetch logs, and a browser has only six connections to a host. */
const FINDINGS_PER_PAGE = 5;
const LOG_LINES = 5;

const BUTTONS: Readonly<Record<FindingAction, typeof RollBack>> = {
  rollback: RollBack,
  restart: Restart,
  scale: Scale,
  promote: Promote,
  run: RunNow,
};

export function Findings({ findings }: { findings: readonly Finding[] }) {
  const [query, setQuery] = useState('');
  const [index, setIndex] = useState(0);
  const textOf = ({ object, kind, summary }: Finding) => `${object.name} ${kind} ${summary}`;
  const page = pageOf(filterRows(findings, query, textOf), index, FINDINGS_PER_PAGE);
  if (findings.length === 0) return null;
  return (
    <section class="stack" aria-label="Findings">
      {(query || findings.length > FINDINGS_PER_PAGE) && (
        <input
          type="search"
          aria-label="Filter findings"
          placeholder={`Filter ${findings.length} findings`}
          value={query}
          onInput={(event) => setQuery(event.currentTarget.value)}
        />
      )}
      {page.rows.map((finding, row) => (
        <FindingCard key={`${finding.object.id} ${finding.kind} ${row}`} finding={finding} />
      ))}
      <Pager page={page} onChange={setIndex} />
    </section>
  );
}

/** The findings of one service or node. */
export function FindingsOf({ id }: { id: string }) {
  return <Findings findings={useSwarm().healthOf(id).findings} />;
}

function FindingCard({ finding }: { finding: Finding }) {
  const { object, actions, since, summary, details, advice, task } = finding;
  const { tables } = useSwarm();
  const [service, node] = [tables.services.get(object.id), tables.nodes.get(object.id)];
  const status = findingStatus(finding);
  const hasLogs = useAllowed('logs', service?.stack) && task?.containerId !== undefined;
  return (
    <article class={`card padded stack finding tone-${status.tone}`}>
      <div class="toolbar">
        <h2>
          {node ? (
            <NodeLink id={node.id} />
          ) : object.type === 'stack' ? (
            <StackLink name={object.name} />
          ) : (
            <ServiceLink id={object.id} label={object.name || 'Swarm'} />
          )}
        </h2>
        <Badge {...status} />
        {since && (
          <span class="muted small push">
            began <Time at={since} />
          </span>
        )}
      </div>
      <p>
        <strong>{summary}</strong>
      </p>
      {details.length > 0 && (
        <ul class="muted">
          {details.map((detail) => (
            <li key={detail}>{detail}</li>
          ))}
        </ul>
      )}
      {service && hasLogs && <LastLines service={service} finding={finding} />}
      {advice && <p>{advice}</p>}
      <div class="toolbar">
        {service &&
          actions
            ?.map((action) => BUTTONS[action])
            .map((Button, i) => <Button key={i} service={service} />)}
        {node && <Activate node={node} />}
        {service && hasLogs && (
          <a class="button" href={href('services', service.name, 'logs')}>
            View logs
          </a>
        )}
      </div>
    </article>
  );
}

/** The stream's findings have no logs, which not every role may read. */
function LastLines({ service, finding }: { service: ServiceRow; finding: Finding }) {
  const path = `/findings?type=service&object=${service.id}&tail=${LOG_LINES}`;
  const { value, error } = useResource<Diagnosis>(path, finding.task?.id);
  const sameKind = value?.findings.filter(({ kind }) => kind === finding.kind) ?? [];
  const quoted = sameKind.find(({ task }) => task?.id === finding.task?.id) ?? sameKind[0];
  const failure = error ?? quoted?.logsError;
  if (failure) return <p class="muted">Logs are unavailable: {failure}</p>;
  if (!quoted?.logs?.length) return null;
  return (
    <figure>
      <figcaption class="muted small">Last log lines of {quoted.task?.name}</figcaption>
      <pre>{quoted.logs.join('\n')}</pre>
    </figure>
  );
}
