import type { Container } from '../model.ts';
import { PREDEFINED } from '../plan/objects.ts';
import { listed, unique } from '../plan/scope.ts';
import { COMPOSE_LABELS } from './as-swarm.ts';

/** A note for each network on which the project meets other containers, such as a shared proxy. */
export function neighbourNotes(project: string, all: readonly Container[]): string[] {
  const projectOf = ({ Labels }: Container) => Labels?.[COMPOSE_LABELS.project];
  const networksOf = ({ NetworkSettings }: Container) =>
    Object.keys(NetworkSettings?.Networks ?? {}).filter((name) => !PREDEFINED.includes(name));
  return unique(all.filter((one) => projectOf(one) === project).flatMap(networksOf)).flatMap(
    (network) => {
      const others = all
        .filter((one) => projectOf(one) !== project && networksOf(one).includes(network))
        .map((one) => projectOf(one) ?? one.Names[0]?.slice(1) ?? '');
      return others.length > 0
        ? `network ${network} does not span both sides: ${project} and ${listed(unique(others))} reach each other only once all have moved.`
        : [];
    },
  );
}
