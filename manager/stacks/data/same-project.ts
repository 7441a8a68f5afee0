// Compares services apart from the names that derive from their project and key.

import { isDeepStrictEqual } from 'node:util';
import type { Steps } from '../../../common/async/time-slices.ts';
import { SEED_DIRECTORY } from '../../../common/data/volume-policy.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { splitReference } from '../../../common/docker/images/reference.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec } from '../../../proto/gen/swarm/specs.ts';
import { preStartOf } from '../../admission/stack/pre-start.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { qualifiedNames } from '../../model/specs/sidecars.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { serviceKey } from '../revisions.ts';

const SEEDED_VOLUME = new RegExp(`^${SEED_DIRECTORY}/[^/]+`);

/** Whether both stacks run the same images with the same settings and files. */
export function* isSameProject(tx: ReadTx, stack: string, other: string): Steps<boolean> {
  const [ours, theirs] = [servicesByKey(tx, stack), servicesByKey(tx, other)];
  if (ours.size !== theirs.size) return false;
  for (const [key, service] of ours) {
    const namesake = theirs.get(key);
    if (!namesake || !isDeepStrictEqual(traitsOf(tx, service), traitsOf(tx, namesake)))
      return false;
    yield;
  }
  return true;
}

/** The repository is empty for a built image that is named after its service. Its tag is a hash of the build's inputs. */
export function portableImage(service: string, image: string): { repository: string; tag: string } {
  const { name, tag = 'latest' } = splitReference(image);
  const dashed = (text: string) => text.toLowerCase().replace(/[_.]/g, '-');
  return { repository: `/${dashed(name)}`.endsWith(`/${dashed(service)}`) ? '' : name, tag };
}

function servicesByKey(tx: ReadTx, stack: string): Map<string, Service> {
  const services = tx
    .find('service', { stack })
    .filter((one) => !preStartOf(one) && !one.stopped?.isOnDemand);
  return new Map(services.map((one) => [serviceKey(stack, nameOf(one.spec)), one]));
}

function traitsOf(tx: ReadTx, { spec }: Service): object {
  const names = qualifiedNames(spec);
  return {
    ports: (spec?.endpoint?.ports ?? []).map(({ publishedPort }) => publishedPort),
    routes: routesOf(spec).map(routeName),
    labels: ownLabels(spec?.annotations?.labels),
    containers: containersIn(spec?.task).map((container, index) => ({
      image: portableImage(names[index] ?? '', container.image),
      process: [container.command, container.args, container.env.toSorted()],
      labels: ownLabels(container.labels),
      mounts: container.mounts.map(({ source, target }) => [isBindName(source) && source, target]),
      files: filesByTarget(tx, container),
    })),
  };
}

function ownLabels(labels: Readonly<Record<string, string>> = {}): Map<string, string> {
  return new Map(Object.entries(labels).filter(([key]) => !/^(com\.docker\.|swarm[./])/.test(key)));
}

function filesByTarget(tx: ReadTx, { configs, secrets }: ContainerSpec): Map<string, Buffer> {
  const files = [
    ...configs.map(
      ({ target, configId }) =>
        [target?.$case === 'file' ? target.file : undefined, tx.get('config', configId)] as const,
    ),
    ...secrets.map(({ file, secretId }) => [file, tx.get('secret', secretId)] as const),
  ];
  return new Map(
    files.map(([file, stored]) => [
      file?.name.replace(SEEDED_VOLUME, '') ?? '',
      Buffer.from(stored?.spec?.data ?? []),
    ]),
  );
}
