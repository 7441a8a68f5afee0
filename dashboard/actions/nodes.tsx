// Actions on nodes. Each renders nothing where it does not apply or is not allowed.
import { useEffect, useState } from 'preact/hooks';
import type { DrainStatus, DrainStep } from '../../common/api/cluster/maintenance.ts';
import type { NodeRow } from '../../common/api/dashboard.ts';
import type { NodeObject } from '../../common/api/docker/objects.ts';
import { get, post } from '../api.ts';
import { stateStatus } from '../state/status.ts';
import { Badge, ErrorMessage } from '../ui/basics.tsx';
import { useAllowed } from '../ui/context.ts';
import { useRequest } from '../ui/requests.ts';
import { Action } from './action.tsx';

export function Drain({ node }: { node: NodeRow }) {
  if (!useAllowed('admin') || node.isDraining || node.availability === 'drain') return null;
  const run = (form: FormData) => post(drainPath(node, form.has('moveVolumes')));
  return (
    <Action label="Drain" target={node.name} run={run}>
      <DrainPreview node={node} />
    </Action>
  );
}

function DrainPreview({ node }: { node: NodeRow }) {
  const [moveVolumes, setMoveVolumes] = useState(false);
  const plan = useRequest<DrainStatus>();
  const path = `${drainPath(node, moveVolumes)}&dryRun=true`;
  useEffect(() => plan.start(() => post(path)), [path]);
  return (
    <>
      <p>Its tasks move to other nodes, and it gets no new ones until it is activated.</p>
      <label>
        <input
          type="checkbox"
          name="moveVolumes"
          checked={moveVolumes}
          onChange={() => setMoveVolumes(!moveVolumes)}
        />
        Move local volumes with their tasks
      </label>
      <ErrorMessage error={plan.error} />
      <DrainSteps steps={plan.value?.Steps ?? []} />
    </>
  );
}

export function DrainSteps({ steps }: { steps: readonly DrainStep[] }) {
  return (
    <div class="stack">
      {steps.map(({ Name, State, Action, Message, Hint }) => (
        <p key={Name}>
          <Badge {...stateStatus(State === 'waiting' ? Action : State)} /> <strong>{Name}</strong>{' '}
          {Message} <span class="muted">{Hint}</span>
        </p>
      ))}
    </div>
  );
}

export function Activate({ node }: { node: NodeRow }) {
  if (!useAllowed('admin') || node.availability === 'active') return null;
  const run = async () => {
    const { Spec, Version } = await get<NodeObject>(`/nodes/${node.id}`);
    await post(`/nodes/${node.id}/update?version=${Version.Index}`, {
      ...Spec,
      Availability: 'active',
    });
  };
  return (
    <Action label="Activate" target={node.name} run={run}>
      <p>The node accepts new tasks again. Tasks that have moved away do not return.</p>
    </Action>
  );
}

function drainPath({ id }: NodeRow, moveVolumes: boolean): string {
  return `/nodes/${id}/drain?moveVolumes=${moveVolumes}`;
}
