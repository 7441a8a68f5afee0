import type { ContainerSpec, Mount } from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';
import { VOLUME_POLICIES, VOLUME_POLICY_LABEL } from '../../../../common/data/volume-policy.ts';
import {
  isTmpfsOption,
  tmpfsOptionPairs,
} from '../../../../common/docker/containers/tmpfs-options.ts';
import { copyMount } from '../../../../common/stacks/migrated-mounts.ts';
import type * as Compose from '../../../compose/project.ts';
import { BIND_RECURSION } from '../../../options/mount.ts';
import { EXTENSION, optionsOf } from '../extensions.ts';
import { declaredFileMounts, type FileMount } from '../files.ts';
import type { Report } from '../report.ts';
import { definedServices, type ServiceScope, type StackScope, stackLabels } from '../scope.ts';
import { nameForPath, nonEmpty, sortedBy } from '../values.ts';
import { type BindLayout, bindLayout, isBoundAlready, mountTargets } from './bind-layout.ts';
import { convertLocalBind, type Mounted } from './local-binds.ts';
import type { Entry } from './volume-policies.ts';
import { withPolicies } from './volume-policies.ts';

/** Converts `volumes`, `volumes_from`, `tmpfs`, `secrets` and `configs`. */
export class Mounts {
  readonly #stack: StackScope;
  readonly #layout: BindLayout;
  readonly #entries = new Map<string, readonly Entry[]>();
  /** Services that others name in `volumes_from`. */
  readonly #lenders: ReadonlySet<string | undefined>;

  constructor(stack: StackScope) {
    this.#stack = stack;
    this.#layout = bindLayout(stack);
    const references = definedServices(stack).flatMap((one) => one.volumes_from ?? []);
    this.#lenders = new Set(references.map((text) => text.split(':')[0]));
  }

  of(scope: ServiceScope): Pick<ContainerSpec, 'Mounts' | 'Secrets' | 'Configs'> {
    const entries = this.#entriesOf(scope.key);
    const tmpfs = (scope.service.tmpfs ?? []).map((text, index) =>
      tmpfsMount(text, scope.report.at('tmpfs', index)),
    );
    const files = [
      ...declaredFileMounts(scope, 'secrets'),
      ...declaredFileMounts(scope, 'configs'),
    ];
    const targets = mountTargets(
      scope,
      entries.map(({ volume }) => volume),
    );
    const converted = entries.map((entry) =>
      entry.report.attempt(() => this.#convert(scope, entry, targets)),
    );
    const mounts = entries.flatMap((entry, index) =>
      converted[index] ? withPolicies(scope, entry, converted[index].mounts ?? []) : [],
    );
    // Two mounts of one seeded volume have the same files.
    const copies = converted.flatMap((one) => one?.copies ?? []);
    files.push(...new Map(copies.map((copy) => [copy.file.Name, copy])).values());
    const sorted = (kind: FileMount['kind']) =>
      sortedBy(
        files.filter((one) => one.kind === kind),
        ({ name }) => name,
      );
    return {
      Mounts: nonEmpty([...mounts, ...tmpfs]),
      Secrets: nonEmpty(
        sorted('secrets').map(({ name, file }) => ({ File: file, SecretName: name })),
      ),
      Configs: nonEmpty(
        sorted('configs').map(({ name, file }) => ({ File: file, ConfigName: name })),
      ),
    };
  }

  /** The loader has refused cycles. */
  #entriesOf(key: string): readonly Entry[] {
    const known = this.#entries.get(key);
    if (known) return known;
    const { volumes = [], volumes_from = [] } = this.#stack.project.services[key] ?? {};
    const report = this.#stack.report.at('services', key);
    const inherited = volumes_from.flatMap((text, index) => {
      const [lender = '', access] = text.split(':');
      const at = report.at('volumes_from', index);
      if (!Object.hasOwn(this.#stack.project.services, lender)) {
        return (
          at.refuse('only a service of this stack can share volumes: use a named volume') ?? []
        );
      }
      at.warn(
        `shares the \`volumes\` of ${lender}, but not those of its image: mount a named volume there in both services`,
      );
      return this.#entriesOf(lender)
        .filter(({ volume }) => volume.type !== 'tmpfs')
        .map((one) =>
          access === 'ro' ? { ...one, volume: { ...one.volume, read_only: true } } : one,
        );
    });
    const own = volumes.map((volume, index) => ({
      volume,
      owner: key,
      report: report.at('volumes', index),
    }));
    const byTarget = new Map([...inherited, ...own].map((one) => [one.volume.target, one]));
    const entries = [...byTarget.values()];
    this.#entries.set(key, entries);
    return entries;
  }

  #convert(scope: ServiceScope, entry: Entry, targets: readonly string[]): Mounted | undefined {
    const { volume, report } = entry;
    const common = {
      Type: volume.type,
      Target: volume.target,
      ReadOnly: volume.read_only || undefined,
      Consistency: volume.consistency,
    };
    switch (volume.type) {
      case 'volume':
        return { mounts: [compact({ ...common, ...this.#volumeSource(entry) })] };
      case 'tmpfs': {
        const TmpfsOptions =
          volume.tmpfs && compact({ SizeBytes: volume.tmpfs.size, Mode: volume.tmpfs.mode });
        return { mounts: [compact({ ...common, TmpfsOptions })] };
      }
      case 'bind':
        if (volume.copy) {
          const { source = '', target, read_only: readOnly, copy } = volume;
          return {
            mounts: [copyMount(this.#stack.project.name, { source, target, readOnly }, copy)],
          };
        }
        if (volume.relative) {
          if (!isBoundAlready(scope, volume))
            return convertLocalBind(
              { ...scope, report, layout: this.#layout, bind: volume },
              targets,
            );
          report.warn(
            `stays a bind mount of ${volume.source} on the task's node, as deployed; to copy the project's files instead, give them another path`,
          );
        }
        return {
          mounts: [compact({ ...common, Source: volume.source, BindOptions: bindOptions(volume) })],
        };
      default:
        return report
          .at('type')
          .refuse(`services cannot mount the type ${volume.type}: use a volume`);
    }
  }

  #volumeSource({
    volume: { source, target, volume },
    owner,
  }: Entry): Pick<Mount, 'Source' | 'VolumeOptions'> {
    const stack = this.#stack;
    const options = compact({
      NoCopy: volume?.nocopy || undefined,
      Subpath: volume?.subpath || undefined,
      Labels: nonEmpty(volume?.labels),
    });
    if (!source) {
      // An anonymous volume belongs to one slot, so sharing it requires a name.
      if (!this.#lenders.has(owner)) return { VolumeOptions: nonEmpty(options) };
      const VolumeOptions = { ...options, Labels: stackLabels(stack, options.Labels) };
      return { Source: nameForPath(stack.project.name, `${owner}:${target}`), VolumeOptions };
    }
    const declared = stack.project.volumes?.[source] ?? { name: source };
    const report = stack.report.at('volumes', source);
    const { policy } = optionsOf('volumes.*', declared, report);
    const valid = report.at(EXTENSION, 'policy').oneOf(policy, VOLUME_POLICIES);
    const labels = { ...options.Labels, ...(valid && { [VOLUME_POLICY_LABEL]: valid }) };
    const { driver: Name, driver_opts: Options, external } = declared;
    const VolumeOptions = compact({
      ...options,
      Labels: external ? nonEmpty(labels) : stackLabels(stack, { ...declared.labels, ...labels }),
      DriverConfig: Name || Options ? compact({ Name, Options }) : undefined,
    });
    return { Source: declared.name, VolumeOptions };
  }
}

function bindOptions({ bind }: Compose.Mount): Mount['BindOptions'] {
  if (!bind) return undefined;
  return compact({
    Propagation: bind.propagation,
    CreateMountpoint: bind.create_host_path !== false || undefined,
    ...BIND_RECURSION.get(bind.recursive ?? 'enabled'),
  });
}

function tmpfsMount(text: string, report: Report): Mount {
  const [Target, options = ''] = text.split(/:(.*)/);
  const unknown = options.split(',').find((option) => option && !isTmpfsOption(option));
  if (unknown) report.refuse(`unknown tmpfs option ${unknown}`);
  const Options = nonEmpty(tmpfsOptionPairs(options));
  return compact({ Type: 'tmpfs', Target, TmpfsOptions: Options && { Options } });
}
