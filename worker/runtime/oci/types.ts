import type { OciSeccomp } from '../../../common/docker/containers/seccomp-profile.ts';

/** The parts of the OCI runtime specification's config.json that are written here. */

export interface OciSpec {
  ociVersion: string;
  hostname?: string;
  process: OciProcess;
  root: { path: string; readonly: boolean };
  mounts: OciMount[];
  annotations: Record<string, string>;
  hooks?: OciHooks;
  linux: {
    cgroupsPath: string;
    namespaces: { type: string; path?: string }[];
    resources: OciResources;
    devices: OciDevice[];
    sysctl?: Record<string, string>;
    maskedPaths: string[];
    readonlyPaths: string[];
    seccomp?: OciSeccomp;
    rootfsPropagation?: string;
  };
}

export const HOOK_NAMES = [
  'prestart',
  'createRuntime',
  'createContainer',
  'startContainer',
  'poststart',
  'poststop',
] as const;

export type OciHookName = (typeof HOOK_NAMES)[number];

export type OciHooks = Partial<Record<OciHookName, OciHook[]>>;

export interface OciHook {
  path: string;
  args?: string[];
  env?: string[];
  timeout?: number; // seconds
}

export interface OciProcess {
  terminal: boolean;
  consoleSize?: { height: number; width: number };
  user: OciUser;
  args: string[];
  env: string[];
  cwd: string;
  capabilities: OciCapabilities;
  rlimits: { type: string; soft: number; hard: number }[];
  noNewPrivileges: boolean;
  apparmorProfile?: string;
  oomScoreAdj: number;
}

export interface OciUser {
  uid: number;
  gid: number;
  additionalGids: number[];
  umask?: number;
}

export interface OciCapabilities {
  bounding: string[];
  effective: string[];
  permitted: string[];
  inheritable: string[];
}

export interface OciMount {
  destination: string;
  type: string;
  source: string;
  options: string[];
}

export interface OciDevice {
  path: string;
  type: 'c' | 'b' | 'p';
  major: number;
  minor: number;
  fileMode: number;
  uid: number;
  gid: number;
}

export interface OciDeviceRule {
  allow: boolean;
  type?: string;
  major?: number;
  minor?: number;
  access: string;
}

export interface OciResources {
  devices: OciDeviceRule[];
  memory?: {
    limit?: number;
    reservation?: number;
    swap?: number;
    swappiness?: number;
    disableOOMKiller?: boolean;
  };
  cpu?: { shares?: number; quota?: number; period?: number; cpus?: string; mems?: string };
  pids?: { limit: number };
  blockIO?: OciBlockIo;
}

export interface OciBlockIo {
  weight?: number;
  weightDevice?: { major: number; minor: number; weight: number }[];
  throttleReadBpsDevice?: OciBlockRate[];
  throttleReadIOPSDevice?: OciBlockRate[];
  throttleWriteBpsDevice?: OciBlockRate[];
  throttleWriteIOPSDevice?: OciBlockRate[];
}

/** Bytes or operations a second. */
export interface OciBlockRate {
  major: number;
  minor: number;
  rate: number;
}
