// Deploys a Compose project from its file, as `stack deploy` does, with the images that ran at the source.

import { join, posix, resolve } from 'node:path';
import type { ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import type { StackDeployRequest } from '../../../../common/api/stacks/stack.ts';
import { imageOf, type PinnedImage } from '../../../../common/docker/images/pin.ts';
import type { MigrationRecord } from '../../../../common/stacks/migration-record.ts';
import type { LoadedProject } from '../../../compose/project.ts';
import { imageName } from '../../../service/pin-image.ts';
import { stackServices } from '../../../stack/api.ts';
import { builtImageNames } from '../../../stack/builds/built-names.ts';
import { localDigest } from '../../../stack/convert/mounts/local-digest.ts';
import { unfoldSidecars } from '../../../stack/convert/service/sidecars.ts';
import { followPlan } from '../../../stack/deploy/apply.ts';
import { postDeploy } from '../../../stack/deploy/post-deploy.ts';
import {
  type PreparedStack,
  type PrepareOptions,
  prepareStack,
} from '../../../stack/deploy/prepare.ts';
import { provideImage } from '../apply/images.ts';
import { rehearseDeploy } from '../apply/placement.ts';
import type { Batch } from '../plan/batch.ts';
import type { CopiedBind } from '../plan/data-uses.ts';
import type { Plan } from '../plan/plan.ts';
import type { ServicePlan } from '../plan/services.ts';
import type { Workload } from '../plan/workloads.ts';
import { type Deployer, type Session, say } from '../session.ts';
import { NodeFiles } from '../source/files.ts';
import { fileTargets } from './as-swarm.ts';
import {
  keyOf,
  missingNetworks,
  mountDifferences,
  SAME_PROJECT,
  settingDifferences,
} from './differences.ts';

export class ComposeDeployer implements Deployer {
  readonly #loaded: LoadedProject;
  readonly #directory: string | undefined;

  /** `directory` is the project's at the source. */
  constructor(loaded: LoadedProject, directory: string | undefined) {
    this.#loaded = loaded;
    this.#directory = directory;
  }

  /** Whether the deploy builds this service's image, so that it is neither pulled nor copied. */
  builds(spec: ServiceSpec): boolean {
    const { build, image } = this.#loaded.project.services[keyOf({ spec })] ?? {};
    return Boolean(build || (image && builtImageNames(this.#loaded).has(imageName(image))));
  }

  digestOf({ copy, hidden }: CopiedBind): string | undefined {
    if (!this.#directory || copy.isWritten) return undefined;
    const path = resolve(this.#loaded.directory, posix.relative(this.#directory, copy.root));
    const isDeployed = Object.values(this.#loaded.project.services)
      .flatMap(({ volumes = [] }) => volumes)
      .some(({ relative, source = '' }) => relative && resolve(source) === path);
    return isDeployed
      ? localDigest(
          path,
          hidden.map((one) => join(path, one)),
        )
      : undefined;
  }

  async check(session: Session, batch: Batch, { nodes }: Plan): Promise<void> {
    const workloads = batch.services.map(({ workload }) => workload);
    for (const text of settingDifferences(
      this.#loaded,
      session.source,
      workloads,
      session.flags.exclude,
    ))
      batch.blockers.add(text);
    for (const text of missingNetworks(this.#loaded, session.target)) batch.blockers.add(text);
    if (batch.blockers.size > 0) return;
    const { Spec } = await this.#convert(session, batch, nodes);
    const specs = unfoldSidecars(
      this.#loaded.project.name,
      new Map(Spec.Services.map((one) => [one.Spec.Name ?? '', one.Spec])),
    );
    for (const text of mountDifferences(batch, specs)) batch.blockers.add(text);
    for (const workload of workloads) await this.#checkFiles(session, batch, workload);
  }

  async prepare(session: Session, batch: Batch): Promise<() => Promise<void>> {
    const { context } = session;
    const { name } = this.#loaded.project;
    const services: ServicePlan[] = [];
    for (const plan of batch.services)
      services.push(this.builds(plan.spec) ? plan : await provideImage(session, plan));
    const request = await this.#convert(session, { ...batch, services });
    return async () => {
      say(session, `Starting stack ${name}`);
      await followPlan(context, name, await postDeploy(context.api, name, request), {});
    };
  }

  /** Returns a request that the managers accept. With `nodes`, it builds nothing and prints the file's warnings. */
  async #convert(
    session: Session,
    batch: Batch,
    nodes?: Plan['nodes'],
  ): Promise<StackDeployRequest> {
    const { context, flags } = session;
    const { name } = this.#loaded.project;
    const images = new Map<string, PinnedImage>();
    for (const { spec } of batch.services) {
      const image = imageOf(spec);
      if (image && !this.builds(spec)) images.set(keyOf({ spec }), image);
    }
    const options: PrepareOptions = {
      service: flags.exclude.length + batch.present.length > 0 ? batch.services.map(keyOf) : [],
      resolveImage: 'changed',
      withRegistryAuth: flags.withRegistryAuth ?? false,
      dryRun: nodes !== undefined,
      isSilent: nodes === undefined,
      migration: batch.records.get(name) as MigrationRecord,
      images,
    };
    // External volumes exist only after the copy.
    const requestOf = ({ ExternalVolumes: _copied, ...request }: PreparedStack) => request;
    const validate = (draft: PreparedStack) =>
      rehearseDeploy(session, name, requestOf(draft), batch.services, nodes);
    const deployed = new Map(
      (await stackServices(context, name)).map(({ Spec }) => [Spec.Name, Spec]),
    );
    const prepared = await prepareStack(context, this.#loaded, deployed, options, validate);
    await validate(prepared);
    return requestOf(prepared);
  }

  /** A checkout may have a developer's password, with which the copied database does not open. */
  async #checkFiles(session: Session, { blockers }: Batch, workload: Workload): Promise<void> {
    const { project } = this.#loaded;
    const { nodeId = '', taskId: containerId } = workload.replicas[0] ?? {};
    const container = session.source.engines
      .get(nodeId)
      ?.containers.find(({ Id }) => Id === containerId);
    const targets = fileTargets(project.services[keyOf(workload)]);
    for (const { Source, Destination } of container?.Mounts ?? []) {
      const target = targets.get(Destination);
      const path = target && project[target.kind]?.[target.key]?.file;
      if (!path || !Source) continue;
      const { digest } = await new NodeFiles(session.manager).describe(Source, []);
      if (digest !== localDigest(path, []))
        blockers.add(`${path} differs from ${Source} at the source. ${SAME_PROJECT}`);
    }
  }
}
