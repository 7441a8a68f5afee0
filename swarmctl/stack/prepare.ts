import type { ServiceSpec } from '../../common/docker/api-service-spec.ts';
import type { StackPlan, StackService, StackSpec } from '../../common/docker/api-stack.ts';
import type { LoadedProject } from '../compose/project.ts';
import { type Context, print } from '../context.ts';
import { imageName, imageOf, type PinnedImage } from '../service/pin-image.ts';
import {
  needsBuild,
  type PlannedBuild,
  planBuild,
  runBuild,
  upToDateImage,
} from './built-images.ts';
import { convertProject, diskFiles } from './convert/index.ts';
import { serviceName } from './convert/scope.ts';
import { ImagePins, type PinOptions } from './image-pins.ts';
import { seedingOptions, withDeferredVolumes } from './seeding.ts';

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
  validate: (draft: PreparedStack) => Promise<StackPlan>,
): Promise<PreparedStack> {
  const inputs = { files: diskFiles, deployed, ...(await seedingOptions(context, loaded)) };
  const first = convertProject(loaded, inputs);
  const { spec, builds } = first;
  const keys = selectedKeys(spec.Services, options.service, deployed);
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
  const assemble = async (stack: StackSpec): Promise<PreparedStack> => {
    const selected = stack.Services.filter(({ Key }) => keys.has(Key));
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
    const Services = [...pinned, ...stack.Services.filter(({ Key }) => !keys.has(Key))];
    return {
      Spec: { ...stack, Services },
      Keep,
      ...(options.service.length > 0 && { Only: [...keys] }),
    };
  };

  const final = await withDeferredVolumes(
    first,
    (replaced) => convertProject(loaded, { ...inputs, replaced }),
    async (stack) => validate(await assemble(stack)),
  );
  for (const warning of [...loaded.warnings, ...final.warnings])
    context.err.write(`WARNING: ${warning}\n`);
  const draft = await assemble(final.spec);
  const pending = planned.filter(needsBuild);
  if (options.dryRun) {
    for (const { build, tag } of pending) print(context, `Would build ${build.key} as ${tag}`);
  }
  if (options.dryRun || pending.length === 0) return draft;
  await validate(draft);
  for (const one of pending) images.set(one, await runBuild(context, one, options));
  return assemble(final.spec);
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
