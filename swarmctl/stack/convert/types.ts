import type { ServiceSpec } from '../../../common/api/docker/service-spec.ts';
import type { StackSpec } from '../../../common/api/stacks/stack.ts';
import type { BindCopy, MigrationRecord } from '../../../common/stacks/migration-record.ts';
import type { FileAccess } from '../../base/disk-files.ts';
import type { Mount } from '../../compose/project.ts';
import type { AdditionalContext, BuildSecret } from '../../images/build-sources.ts';

export interface ConvertOptions {
  readonly files: FileAccess;
  /** The stack's current services by name, so that equivalent settings restart no task. */
  readonly deployed?: ReadonlyMap<string, ServiceSpec>;
  /** The names of the cluster's volumes, which outlive a stack. */
  readonly volumes?: ReadonlySet<string>;
  /** `build` is neither checked nor converted. */
  readonly skipsBuilds?: boolean;
  /** What `cluster migrate` adapted in this stack. */
  readonly migration?: MigrationRecord | undefined;
  /** Some node cannot seed volumes. */
  readonly hasOlderNodes?: boolean;
  /** The names of the services whose tasks this deploy replaces in any case. */
  readonly replaced?: ReadonlySet<string>;
}

export interface Conversion {
  /** Sidecars are still services of their own. */
  readonly spec: StackSpec;
  /** Moves the sidecars among the services of `spec` into their main services. */
  readonly fold: (services: StackSpec['Services']) => StackSpec['Services'];
  /** The key of each sidecar's main service. */
  readonly mainKeys: ReadonlyMap<string, string>;
  readonly builds: readonly ServiceBuild[];
  /** The names of the services that get a volume for a relative bind, an executable config or our update defaults only once they are `replaced`. */
  readonly deferred: ReadonlySet<string>;
  /** Each starts with `file:line:column: `. */
  readonly warnings: readonly string[];
}

export interface ServiceBuild {
  /** The service's name in the Compose file. */
  readonly key: string;
  /** The service's `image` or `STACK-KEY`, with a tag, as in the spec. */
  readonly image: string;
  /** An absolute directory. */
  readonly context: string;
  /** An absolute path, which may lie outside the context, or the text of `dockerfile_inline`. */
  readonly dockerfile: { readonly path: string } | { readonly text: string };
  readonly contexts: readonly AdditionalContext[];
  readonly secrets: readonly BuildSecret[];
  /** The files of all build secrets of the project, since services may share a context. */
  readonly secretFiles: readonly string[];
  /** The query of `POST /build` except `dockerfile`. `t` starts with `image`. */
  readonly query: Readonly<Record<string, string | number | string[] | undefined>>;
}

/** With `copy`, `source` is the path that a migration copied. */
export type MigratedMount = Mount & { readonly copy?: BindCopy };
