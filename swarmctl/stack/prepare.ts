import type { ServiceSpec } from '../../common/docker/api-service-spec.ts';
import type { StackService, StackSpec } from '../../common/docker/api-stack.ts';
import type { LoadedProject } from '../compose/project.ts';
import { type Context, print } from '../context.ts';
import type { PinnedImage } from '../service/pin-image.ts';
import {
  needsBuild,
  type PlannedBuild,
  planBuild,
  runBuild,
  upToDateImage,
} from './built-images.ts';
import { convertProject, diskFiles } from './convert/index.ts';
import { serviceName } from './convert/scope.ts';
import { ImagePins, imageName, imageOf, type PinOptions } from './image-pins.ts';

export interface PrepareOptions extends PinOptions {
  /** Rebuild images whose inputs are unchanged. */
  readonly build?: boolean;
  readonly dryRun?: boolean;
  readonly quiet?: boolean;
  /** The keys of the services to deploy; empty for all. */
  readonly service: readonly string[];
}

export interface PreparedStack {
  readonly Spec: StackSpec;
  readonly Only?: readonly string[];
  readonly Keep: readonly string[];
}

/**
 * Turns a project into a stack with pinned images. `validate` runs before the first build, so that a
 * mistake in the file costs no build. A dry run builds nothing.
 */
export async function prepareStack(
  context: Context,
  loaded: LoadedProject,
  deployed: ReadonlyMap<string, ServiceSpec>,
  options: PrepareOptions,
  validate: (draft: PreparedStack) => Promise<unknown>,
): Promise<PreparedStack> {
  const { spec, builds, warnings } = convertProject(loaded, { files: diskFiles, deployed });
  for (const warning of [...loaded.warnings, ...warnings])
    context.err.write(`WARNING: ${warning}\n`);
  const keys = selectedKeys(spec.Services, options.service, deployed);
  const selected = spec.Services.filter(({ Key }) => keys.has(Key));
  const names = new Map(spec.Services.map(({ Key, Spec }) => [Key, Spec.Name]));
  // As in Compose, the services of inactive profiles are not orphans.
  const Keep = Object.keys(loaded.disabledServices)
    .map((key) => serviceName(loaded.project.name, key))
    .filter((name) => deployed.has(name));
  const planned: PlannedBuild[] = [];
  for (const build of builds.filter(({ key }) => keys.has(key))) {
    const current = imageOf(deployed.get(names.get(build.key) ?? ''));
    planned.push(await planBuild(build, current, options.build ?? false));
  }

  const pins = new ImagePins(context, deployed, options);
  const images = new Map<PlannedBuild, PinnedImage>(
    planned.map((one) => [
      one,
      upToDateImage(one) ?? { image: one.tag, platforms: one.deployed?.platforms },
    ]),
  );
  const assemble = async (): Promise<PreparedStack> => {
    // A service without `build` may name the image of one that has it.
    const shared = new Map(
      [...images].map(([{ build }, image]) => [imageName(build.image), image]),
    );
    const own = new Map([...images].map(([{ build }, image]) => [build.key, { build, image }]));
    const pinned = await Promise.all(
      selected.map((service) => {
        const its = own.get(service.Key);
        const isShadowed = its && shared.get(imageName(its.build.image)) !== its.image;
        const built = isShadowed
          ? new Map(shared).set(imageName(its.build.image), its.image)
          : shared;
        return pins.pin(service, built);
      }),
    );
    const Services = [...pinned, ...spec.Services.filter(({ Key }) => !keys.has(Key))];
    return {
      Spec: { ...spec, Services },
      Keep,
      ...(options.service.length > 0 && { Only: [...keys] }),
    };
  };

  const draft = await assemble();
  const pending = planned.filter(needsBuild);
  if (options.dryRun) {
    for (const { build, tag } of pending) print(context, `Would build ${build.key} as ${tag}`);
  }
  if (options.dryRun || pending.length === 0) return draft;
  await validate(draft);
  for (const one of pending) images.set(one, await runBuild(context, one, options));
  return assemble();
}

/** The named services, and those of their dependencies that do not exist yet. */
function selectedKeys(
  services: readonly StackService[],
  named: readonly string[],
  deployed: ReadonlyMap<string, ServiceSpec>,
): Set<string> {
  const byKey = new Map(services.map((service) => [service.Key, service]));
  const keys = new Set(named.length > 0 ? named : byKey.keys());
  for (const key of keys) {
    for (const { Key } of byKey.get(key)?.DependsOn ?? []) {
      const dependency = byKey.get(Key);
      if (dependency && !deployed.has(dependency.Spec.Name ?? '')) keys.add(Key);
    }
  }
  return keys;
}
