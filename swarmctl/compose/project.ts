/**
 * The resolved Compose model: interpolated, merged, in long forms, with defaults and absolute paths.
 * Keys are the specification's. Sizes and durations are numbers here; `render.ts` prints them as
 * `docker compose config` does.
 */
import type { Service } from './service.ts';
import type { Extensible, Mapping } from './values.ts';
import type { VolumePolicies } from './volume-policies.ts';

export type * from './service.ts';
export type * from './values.ts';

/** Has only the services of the active profiles, and the resources that they use. */
export interface Project extends Extensible {
  name: string;
  services: Record<string, Service>;
  networks?: Record<string, Network>;
  volumes?: Record<string, Volume>;
  secrets?: Record<string, Secret>;
  configs?: Record<string, Config>;
  models?: Record<string, Model>;
}

export interface Resource extends Extensible {
  /** Defaults to `PROJECT_KEY`, or to the key if the resource is external. */
  name: string;
  external?: boolean;
  labels?: Mapping;
}

export interface Network extends Resource {
  driver?: string;
  driver_opts?: Mapping;
  ipam?: Ipam;
  internal?: boolean;
  attachable?: boolean;
  enable_ipv4?: boolean;
  enable_ipv6?: boolean;
}

export interface Ipam extends Extensible {
  driver?: string;
  config?: IpamPool[];
  options?: Mapping;
}

export interface IpamPool extends Extensible {
  subnet?: string;
  ip_range?: string;
  gateway?: string;
  aux_addresses?: Mapping;
}

export interface Volume extends Resource, VolumePolicies {
  driver?: string;
  driver_opts?: Mapping;
}

export interface Secret extends Resource {
  file?: string;
  /** The name of a variable of `LoadedProject.environment`. */
  environment?: string;
  driver?: string;
  driver_opts?: Mapping;
  template_driver?: string;
}

export interface Config extends Resource {
  file?: string;
  /** The name of a variable of `LoadedProject.environment`. */
  environment?: string;
  content?: string;
  template_driver?: string;
}

export interface Model extends Extensible {
  name?: string;
  model: string;
  context_size?: number;
  runtime_flags?: string[];
}

/** A place in the model, such as `['services', 'web', 'ports', 0]`. */
export type ModelPath = readonly (string | number)[];

export interface LoadedProject {
  project: Project;
  /** Each starts with `file:line:column: ` where it has a location. */
  warnings: string[];
  /** Some variable was replaced by an empty string. */
  hasUnsetVariables?: boolean;
  /** `file:line:column` of a path, or of its nearest ancestor that a file has. */
  locate(path: ModelPath): string;
  /** The variables of interpolation: the process's over those of the env files. */
  environment: Readonly<Mapping>;
  /** The absolute project directory. */
  directory: string;
  /** Absolute paths of the Compose files that were named or discovered; `-` is standard input. */
  files: string[];
  /** Services that are defined, but in no active profile or not selected. */
  disabledServices: Record<string, Service>;
  /** Includes those of the disabled services. */
  readonly buildSecretFiles: readonly string[];
  /** The variable that a secret or config takes its content from, also one of an included project. */
  resourceVariable(kind: 'secrets' | 'configs', key: string): string | undefined;
}
