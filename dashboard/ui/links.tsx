// Links to objects. An object that no longer exists is plain text.

import { refOf } from '../state/names.ts';
import { href } from '../state/route.ts';
import { stackStatus } from '../state/status.ts';
import { NameLink, Wrapped } from './basics.tsx';
import { useSwarm } from './context.ts';

export function NodeLink({ id }: { id: string }) {
  const swarm = useSwarm();
  const name = swarm.nodeName(id);
  if (!swarm.tables.nodes.get(id)) return <span class="muted">{name || '–'}</span>;
  return <NameLink href={href('nodes', refOf(swarm.tables.nodes, id))} text={name} />;
}

export function ServiceLink({ id = '', label }: { id: string | undefined; label?: string }) {
  const { services, jobs } = useSwarm().tables;
  const service = services.get(id);
  if (!service) return label ?? id.slice(0, 12);
  const section = jobs.get(id) ? 'jobs' : 'services';
  return <NameLink href={href(section, refOf(services, id))} text={label ?? service.name} />;
}

export function NetworkLink({ id }: { id: string }) {
  const { networks } = useSwarm().tables;
  return (
    <NameLink href={href('networks', refOf(networks, id))} text={networks.get(id)?.name ?? ''} />
  );
}

/** With a dot in the colour of its verdict. */
export function StackLink({ name = '' }: { name: string | undefined }) {
  const swarm = useSwarm();
  const stack = swarm.tables.stacks.get(name);
  if (!stack) return name;
  const { tone, label } = stackStatus(stack, swarm.stackVerdict(name));
  const title = `Stack ${name}: ${label}`;
  return (
    <a class={`dotted tone-${tone}`} href={href('stacks', name)} title={title} aria-label={title}>
      <Wrapped text={name} />
    </a>
  );
}
