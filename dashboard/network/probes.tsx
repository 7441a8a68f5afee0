// Runs `doctor` and `trace`, and explains their results.
import type { ComponentChildren } from 'preact';
import type { NetworkRow } from '../../common/api/dashboard.ts';
import type { Problem, TraceVerdict } from '../../common/api/health/diagnostics.ts';
import { get } from '../api.ts';
import type { Status } from '../state/status.ts';
import { Badge, Banner, Card, ErrorMessage } from '../ui/basics.tsx';
import { useAllowed } from '../ui/context.ts';
import { useRequest } from '../ui/requests.ts';
import {
  type Annotations,
  type DoctorReport,
  doctorAnnotations,
  NO_ANNOTATIONS,
  traceAnnotations,
} from './annotations.ts';
import type { Topology } from './topology.ts';

interface ProbesProps {
  readonly network: NetworkRow;
  readonly topology: Topology;
  readonly onResult: (annotations: Annotations) => void;
}

const VERDICTS: Readonly<Record<TraceVerdict['reached'], Status>> = {
  yes: { tone: 'ok', label: 'reachable' },
  partly: { tone: 'warn', label: 'partly reachable' },
  no: { tone: 'bad', label: 'unreachable' },
};
const SUGGESTIONS_MAX = 100;

export function Probes({ network, topology, onResult }: ProbesProps) {
  const { value, error, isPending, start } = useRequest<ComponentChildren>();
  const mayTrace = useAllowed('operate');
  const runDoctor = () =>
    start(async (signal) => {
      onResult(NO_ANNOTATIONS);
      const report = await get<DoctorReport>(`/cluster/network?network=${network.id}`, signal);
      onResult(doctorAnnotations(report));
      if (report.troubles.length > 0) return <Problems problems={report.troubles} />;
      return <Banner tone="ok">The doctor found no problems.</Banner>;
    });
  const runTrace = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const query = new URLSearchParams([...form].map(([name, text]) => [name, String(text).trim()]));
    start(async (signal) => {
      onResult(NO_ANNOTATIONS);
      const report = await get<TraceVerdict>(`/cluster/trace?${query}`, signal);
      onResult(traceAnnotations(report, topology));
      return <Trace {...report} />;
    });
  };
  const tasks = topology.nodes.flatMap(({ endpoints }) => endpoints.map(({ name }) => name));
  return (
    <Card title="Diagnostics">
      <div class="padded stack">
        <div class="toolbar">
          {mayTrace && (
            <form class="toolbar trace" onSubmit={runTrace}>
              <label>
                <span>From</span>
                <input name="from" list="sources" required placeholder="task, node or outside" />
              </label>
              <label>
                <span>To</span>
                <input name="to" list="targets" required placeholder="service:port" />
              </label>
              <select name="protocol" aria-label="Protocol">
                <option value="tcp">TCP</option>
                <option value="udp">UDP</option>
              </select>
              <button type="submit" disabled={isPending}>
                Trace
              </button>
              <Suggestions id="sources" values={['outside', ...new Set(tasks)]} />
              <Suggestions id="targets" values={topology.services.map(({ name }) => name)} />
            </form>
          )}
          <button type="button" class="push" disabled={isPending} onClick={runDoctor}>
            Run doctor
          </button>
        </div>
        <ErrorMessage error={error} />
        <div class="stack" aria-live="polite" aria-busy={isPending}>
          {isPending ? (
            <p class="muted">Sending probes…</p>
          ) : (
            (value ?? (
              <p class="muted">
                A trace follows one path; the doctor tests every pair of nodes. Both send real
                packets.
              </p>
            ))
          )}
        </div>
      </div>
    </Card>
  );
}

function Suggestions({ id, values }: { id: string; values: readonly string[] }) {
  return (
    <datalist id={id}>
      {values.slice(0, SUGGESTIONS_MAX).map((value) => (
        <option key={value} value={value} />
      ))}
    </datalist>
  );
}

function Trace({ from, to, reached, hops, causes, notes }: TraceVerdict) {
  const stateOf = (isOk: boolean | undefined): Status => {
    if (isOk === undefined) return { tone: 'idle', label: 'unknown' };
    return isOk ? { tone: 'ok', label: 'ok' } : { tone: 'bad', label: 'fails' };
  };
  return (
    <>
      <h3>
        {from} → {to} <Badge {...VERDICTS[reached]} />
      </h3>
      <Problems problems={causes} />
      {hops.map(({ at, what, isOk }, index) => (
        <p key={index}>
          <Badge {...stateOf(isOk)} /> {at}: <span class="muted">{what}</span>
        </p>
      ))}
      {notes.map((note) => (
        <p key={note} class="muted">
          {note}
        </p>
      ))}
    </>
  );
}

function Problems({ problems }: { problems: readonly Problem[] }) {
  return (
    <>
      {problems.map(({ what, advice }) => (
        <Banner key={what} tone="bad">
          <strong>{what}</strong> {advice}
        </Banner>
      ))}
    </>
  );
}
