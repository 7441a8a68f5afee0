import { hostnameOf, LABELS } from '../model.ts';
import type { Batch } from './batch.ts';
import type { Location } from './data-plan.ts';
import type { Plan } from './plan.ts';
import { listed, unique } from './scope.ts';

export function section(title: string, lines: readonly string[]): string[] {
  return lines.length > 0 ? [`${title}:`, ...lines.map((line) => `  ${line}`), ''] : [];
}

/** Shortens the name of an anonymous volume. */
export const shownPlace = ({ text }: Location): string =>
  text.replace(/(\/[0-9a-f]{12})[0-9a-f]{52}$/, '$1');

export function planLines({ nodes, batches, leftBehind }: Plan, starts: boolean): string[] {
  const mapped = nodes
    .filter(({ replaces }) => replaces.length > 0)
    .map(({ node, replaces, labels }) => {
      const pairs = Object.entries(labels)
        .filter(([key]) => key !== LABELS.nodes)
        .map((pair) => pair.join('='));
      return `${listed(replaces)} -> ${hostnameOf(node)}${pairs.length > 0 ? `, with the labels ${listed(pairs)}` : ''}`;
    });
  const usesHelpers = batches.some(
    ({ blockers, secret, copies, binds }) =>
      blockers.size === 0 && secret.length + copies.length + binds.length > 0,
  );
  return [
    ...section('Nodes (change with --node OLD=NEW)', mapped.sort()),
    ...batches.flatMap((batch) => section(`Plan for ${batch.title}`, batchLines(batch, starts))),
    ...section('Not carried', [...leftBehind]),
    ...(usesHelpers
      ? [
          `To read volumes and secrets, temporary objects with the label ${LABELS.helper} are created at the source:`,
          'an empty image, containers that never start, and a service for secrets that no task has. Nothing else is removed there.',
          '',
        ]
      : []),
  ];
}

function batchLines(batch: Batch, starts: boolean): string[] {
  const { services, writers, isRehearsal, blockers } = batch;
  const notes = [...batch.notes].map((text) => `Note: ${text}`);
  if (blockers.size > 0) return [...[...blockers].map((text) => `BLOCKED: ${text}`), ...notes];
  const live = writers.filter(({ workload }) => workload.state === 'live');
  const later = isRehearsal ? 'with --stop-source: ' : '';
  return [
    ...batch.networks.map(({ Name, IPAM }) =>
      [`create network ${Name}`, ...(IPAM?.Config ?? []).map(({ Subnet }) => Subnet)].join(', '),
    ),
    ...batch.config.map(({ Spec }) => `create config ${Spec.Name}`),
    ...batch.secret.map(({ Spec }) => `create secret ${Spec.Name}`),
    ...unique(
      services
        .filter(({ copiedImage }) => copiedImage)
        .map(
          ({ spec }) =>
            `copy image ${spec.TaskTemplate.ContainerSpec?.Image.split('@')[0]} from the source, since the nodes cannot pull it`,
        ),
    ),
    ...batch.obsolete.map(({ text }) => `remove the unused earlier copy ${text}`),
    ...unique(
      batch.definitions.map(
        ({ to }) => `create volume ${to.name} with the same driver options; its data is not copied`,
      ),
    ),
    ...batch.binds.map(({ to }) => `use the files at ${to.text}`),
    ...live.map(({ workload: { name, replicas } }) => {
      const holds =
        ![...batch.records.values()].some(({ directory }) => directory) &&
        replicas.some(({ anonymous }) => Object.keys(anonymous).length > 0);
      return `${later}stop ${name} at the source${holds ? ', and leave a container there that keeps its anonymous volumes' : ''}`;
    }),
    ...batch.copies.map(({ from, to, action, bind }) =>
      action === 'keep'
        ? `keep volume ${to.text}, which has been used here`
        : `copy ${bind ? `host path ${from.text} into volume` : `volume ${shownPlace(from)} to`} ${to.text}${isRehearsal ? ' (rehearsal: the copy is discarded)' : ''}`,
    ),
    ...services.map(({ workload }) => {
      if (batch.outdated.includes(workload.name))
        return `${starts ? later : 'without --no-start: '}update service ${workload.name}, which has changed at the source`;
      const runsTwice = workload.state === 'live' && !live.some((one) => one.workload === workload);
      return `${starts ? later : 'without --no-start: '}create service ${workload.name}${runsTwice ? ', which also keeps running at the source' : ''}`;
    }),
    ...batch.present.map(({ name }) => `keep service ${name} as it is here: already imported`),
    ...notes,
    ...(batch.copies.some(({ bind }) => bind)
      ? [
          'Note: programs on the host will not see the copied paths, and a deploy updates only small ones in the project that have :ro. To keep a host path instead: --use-existing PATH',
        ]
      : []),
    ...live.flatMap(({ wayBack: { caveat } }) => (caveat ? `Note: if you go back: ${caveat}` : [])),
  ];
}
