// The stack comes from the file on this machine, and the data from the containers. Both must be the same project.

import type { ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import { shellWord, splitOnce } from '../../../../common/base/text.ts';
import { cleanPath } from '../../../../common/data/names.ts';
import type { LoadedProject } from '../../../compose/project.ts';
import { imageName } from '../../../service/pin-image.ts';
import { dnsName, serviceName } from '../../../stack/convert/scope.ts';
import type { Source, Target } from '../model.ts';
import type { Batch } from '../plan/batch.ts';
import { listed, unique } from '../plan/scope.ts';
import { mountsOf, pathOf, type Workload } from '../plan/workloads.ts';
import { COMPOSE_LABELS } from './as-swarm.ts';

/** The docker CLI adds these from its own configuration. */
const PROXY_VARIABLE = /^(https?|ftp|all|no)_proxy$/i;

export const SAME_PROJECT =
  'Use the files, .env and options that Compose uses, or apply your edits there with "docker compose up -d".';

/** How the file differs from the containers. Never quotes the value of a variable. */
export function settingDifferences(
  { project, disabledServices }: LoadedProject,
  source: Source,
  workloads: readonly Workload[],
  excluded: readonly string[],
): string[] {
  const absent = Object.entries(project.services)
    .filter(([, { scale, deploy }]) => (scale ?? deploy?.replicas) !== 0)
    .map(([key]) => serviceName(project.name, key))
    .filter((name) => !excluded.includes(name) && !source.services.some(({ ID }) => ID === name))
    .map(
      (name) =>
        `${name} has no container at the source, so its data cannot be found. ${SAME_PROJECT}`,
    );
  const changed = workloads.flatMap((workload) => {
    const { name, spec } = workload;
    const key = keyOf(workload);
    const declared = project.services[key];
    if (!declared) {
      const [profile] = disabledServices[key]?.profiles ?? [];
      return `${name} runs at the source, but is not in the project here: add ${profile ? `--profile ${shellWord(profile)}` : 'its file with -f'}, or --exclude ${name}`;
    }
    const { Image = '', Env = [] } = spec.TaskTemplate.ContainerSpec ?? {};
    if (declared.image && imageName(declared.image) !== imageName(Image))
      return `${name} has the image ${Image} at the source, but ${declared.image} in the file. ${SAME_PROJECT}`;
    const variables = differingVariables(
      declared.environment ?? {},
      Env,
      source.images.get(name)?.env ?? Env,
    );
    return variables.length > 0
      ? `${name} has other values of ${listed(variables)} at the source. ${SAME_PROJECT}`
      : [];
  });
  return [...absent, ...changed];
}

export function missingNetworks({ project }: LoadedProject, { networks }: Target): string[] {
  const used = Object.values(project.services).flatMap((service) =>
    Object.keys(service.networks ?? {}),
  );
  return Object.entries(project.networks ?? {})
    .filter(
      ([key, { external, name }]) =>
        external &&
        used.includes(key) &&
        !networks.some(({ Name }) => [name, dnsName(name)].includes(Name)),
    )
    .map(
      ([, { name }]) =>
        `the external network ${name} does not exist here. Migrate the project that declares it first, or run: swarmctl network create -d overlay --attachable ${dnsName(name)}`,
    );
}

/** The data that the converted services would not mount where their containers have it. */
export function mountDifferences(
  { uses, services }: Batch,
  specs: ReadonlyMap<string, ServiceSpec>,
): string[] {
  const deployed = uses.filter((use) => services.some(({ workload }) => workload === use.workload));
  return deployed.flatMap((use) => {
    const { workload, name, bind, isAnonymous } = use;
    const path = pathOf(use.mount);
    const spec = specs.get(workload.name);
    const source = spec && mountsOf(spec).find((mount) => pathOf(mount) === path)?.Source;
    const skip = `To start without this data: --skip-data ${shellWord(`${workload.name}:${path}`)}`;
    if (isAnonymous && uses.some((one) => one.name === name && one.workload !== workload))
      return `${workload.name} shares the anonymous volume at ${path}: move its data to a named volume at the source. ${skip}`;
    if (isAnonymous ? !source : source && cleanPath(source) === (bind?.copy.volume ?? name))
      return [];
    return `${workload.name} has ${name} at ${path}, but the project here would give it other files. ${SAME_PROJECT} ${skip}`;
  });
}

export const keyOf = ({ spec }: Pick<Workload, 'spec'>): string =>
  spec.Labels?.[COMPOSE_LABELS.service] ?? '';

function differingVariables(
  declared: Readonly<Record<string, string | null>>,
  actual: readonly string[],
  ofImage: readonly string[],
): string[] {
  const wanted = Object.entries(declared).flatMap(([key, value]) =>
    value === null ? [] : `${key}=${value}`,
  );
  const entries = [
    ...wanted.filter((entry) => !actual.includes(entry)),
    ...actual.filter(
      (entry) => entry.includes('=') && !wanted.includes(entry) && !ofImage.includes(entry),
    ),
  ];
  return unique(entries.map((entry) => splitOnce(entry, '=')[0])).filter(
    (key) => !PROXY_VARIABLE.test(key),
  );
}
