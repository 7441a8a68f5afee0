// Links to objects. An object that no longer exists is plain text.
import { href } from '../state/route.ts';
import { useSwarm } from './context.ts';

export function NodeLink({ id }: { id: string }) {
  const swarm = useSwarm();
  const name = swarm.nodeName(id);
  if (!swarm.tables.nodes.get(id)) return <span class="muted">{name || '–'}</span>;
  return (
    <a class="nowrap" href={href('nodes', id)}>
      {name}
    </a>
  );
}

export function ServiceLink({ id = '', label }: { id: string | undefined; label: string }) {
  const exists = useSwarm().tables.services.get(id) !== undefined;
  return exists ? <a href={href('services', id)}>{label}</a> : label;
}

export function StackLink({ name }: { name: string | undefined }) {
  return name ? <a href={href('stacks', name)}>{name}</a> : null;
}
