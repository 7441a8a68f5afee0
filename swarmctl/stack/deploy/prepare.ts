import type { ServiceSpec } from '../../../common/api/docker/service-spec.ts';
import type { StackPlan, StackSpec } from '../../../common/api/stacks/stack.ts';
import { imageOf, type PinnedImage } from '../../../common/docker/images/pin.ts';
import type { MigrationRecord } from '../../../common/stacks/migration-record.ts';
import type { LoadedProject } from '../../compose/project.ts';
import type { Context } from '../../output/context.ts';
import { imageName } from '../../service/pin-image.ts';
import { ImagePins, type PinOptions } from '../builds/image-pins.ts';
import { type BuildFlags, planStackBuilds } from '../builds/stack-builds.ts';
import { type Conversion, convertProject, diskFiles } from '../convert/index.ts';
import { serviceName } from '../convert/scope.ts';
import { unfoldSidecars } from '../convert/service/sidecars.ts';
import { migrationToApply, withoutReruns } from './migrated.ts';
import { seedingOptions, withDeferredVolumes } from './seeding.ts';

export interface PrepareOptions extends PinOptions, BuildFlags {
  /** The keys of the services to deploy; empty for all. */
  readonly service: readonly string[];
  /** Applies in place of the stored record. */
  readonly migration?: MigrationRecord;
  /** By service key. These are neither built nor looked up. */
  readonly images?: ReadonlyMap<string, PinnedImage>;
  /** Prints no warnings. */
  readonly isSilent?: boolean;
}

export interface PreparedStack {
  readonly Spec: StackSpec;
  readonly Only?: readonly string[];
  readonly Keep: readonly string[];
  readonly ExternalVolumes?: readonly string[];
}

/**
 * Turns a project into a stack with pinned images. `validate` runs before the first build, so that a
 * mistake in the file or a refusal costs no build. A dry run builds nothing.
 */
export async function prepareStack(
  context: Context,
  loaded: LoadedProject,
  services: ReadonlyMap<string, ServiceSpec>,
  options: PrepareOptions,
  validate: (draft: PreparedStack) => Promise<StackPlan>,
): Promise<PreparedStack> {
  const deployed = unfoldSidecars(loaded.project.name, services);
  const inputs = {
    files: diskFiles,
    deployed,
    migration:
      options.migration ?? (await migrationToApply(context.api, loaded.project.name, deployed)),
    skipsBuilds: options.build === false,
    ...(await seedingOptions(context, loaded)),
  };
  const first = convertProject(loaded, inputs);
  const { spec, builds } = first;
  const keys = selectedKeys(first, options.service, deployed);
  const specs = new Map(spec.Services.map(({ Key, Spec }) => [Key, Spec]));
  // As in Compose, the services of inactive profiles are not orphans.
  const Keep = Object.keys(loaded.disabledServices)
    .map((key) => serviceName(loaded.project.name, key))
    .filter((name) => services.has(name));
  const ExternalVolumes = Object.values(loaded.project.volumes ?? {})
    .filter(({ external }) => external)
    .map(({ name }) => name);
  const current = new Map(
    [...keys]
      .filter((key) => !options.images?.has(key))
      .map((key) => [key, imageOf(deployed.get(specs.get(key)?.Name ?? ''))]),
  );
  const { images, run } = await planStackBuilds(context, { ...loaded, builds }, current, options);

  const output: Context = options.isSilent
    ? Object.create(context, { err: { value: { write: () => undefined } } })
    : context;
  const pins = new ImagePins(output, deployed, options);
  const writtenName = (key: string) => imageName(imageOf(specs.get(key))?.image ?? '');
  const isPartial = options.service.length > 0 && options.build !== false;
  const builtEarlier = isPartial ? unselectedBuilds(loaded, keys, deployed) : [];
  const assemble = async (stack: StackSpec): Promise<PreparedStack> => {
    const selected = stack.Services.filter(({ Key }) => keys.has(Key));
    // A service without `build` may name the image of one that has it, even of an unselected one.
    const shared = new Map(builtEarlier);
    for (const [key, image] of images) shared.set(writtenName(key), image);
    const pinned = await Promise.all(
      selected.map((service) => {
        const own = options.images?.get(service.Key) ?? images.get(service.Key);
        const isShadowed = own && shared.get(writtenName(service.Key)) !== own;
        const built = isShadowed ? new Map(shared).set(writtenName(service.Key), own) : shared;
        return pins.pin(service, built);
      }),
    );
    const Services = [...pinned, ...stack.Services.filter(({ Key }) => !keys.has(Key))];
    return {
      Spec: { ...stack, Services: first.fold(Services) },
      Keep,
      ...(ExternalVolumes.length > 0 && { ExternalVolumes }),
      ...(options.service.length > 0 && {
        Only: [...keys].filter((key) => !first.mainKeys.has(key)),
      }),
    };
  };

  const final = await withDeferredVolumes(
    first,
    (replaced) => convertProject(loaded, { ...inputs, replaced }),
    async (stack) => validate(await assemble(stack)),
  );
  for (const warning of [...loaded.warnings, ...final.warnings])
    output.err.write(`WARNING: ${warning}\n`);
  const draft = await assemble(final.spec);
  if (run) {
    await validate(draft);
    await run();
  }
  const prepared = run ? await assemble(final.spec) : draft;
  const warn = (text: string) => output.err.write(`WARNING: ${text}\n`);
  return withoutReruns(prepared, { ...inputs, named: options.service, dryRun: validate, warn });
}

/** The deployed images of the services with `build` that are not in `keys`, by `imageName`. */
function unselectedBuilds(
  { project, disabledServices }: LoadedProject,
  keys: ReadonlySet<string>,
  deployed: ReadonlyMap<string, ServiceSpec>,
): [string, PinnedImage][] {
  const services = Object.entries({ ...disabledServices, ...project.services });
  return services.flatMap(([key, { build, image }]) => {
    const current = imageOf(deployed.get(serviceName(project.name, key)));
    return build && image && current && !keys.has(key) ? [[imageName(image), current]] : [];
  });
}

/** The named services, the others of their tasks, and those of their dependencies that do not exist yet. */
function selectedKeys(
  { spec: { Services: services }, mainKeys }: Conversion,
  named: readonly string[],
  deployed: ReadonlyMap<string, ServiceSpec>,
): Set<string> {
  const byKey = new Map(services.map((service) => [service.Key, service]));
  const keys = new Set(named.length > 0 ? named : byKey.keys());
  for (const key of keys) {
    for (const [sidecar, main] of mainKeys)
      if (key === sidecar || key === main) keys.add(sidecar).add(main);
    for (const { Key } of byKey.get(key)?.DependsOn ?? []) {
      const dependency = byKey.get(Key);
      if (dependency && !deployed.has(dependency.Spec.Name ?? '')) keys.add(Key);
    }
  }
  return keys;
}
