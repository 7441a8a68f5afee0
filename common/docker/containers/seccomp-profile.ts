/** The OCI seccomp configuration, which runc compiles to a filter. */
export interface OciSeccomp {
  defaultAction: string;
  defaultErrnoRet?: number;
  architectures?: string[];
  flags?: string[];
  /** The socket of the agent that handles SCMP_ACT_NOTIFY system calls. */
  listenerPath?: string;
  listenerMetadata?: string;
  syscalls: {
    names: string[];
    action: string;
    errnoRet?: number;
    args?: { index: number; value: number; valueTwo?: number; op: string }[];
  }[];
}

/** A profile in Docker's format: the OCI format plus conditional rules. */
export interface SeccompProfile extends Omit<OciSeccomp, 'syscalls'> {
  /** Only the entry for the host's architecture is used. */
  archMap?: { architecture: string; subArchitectures: string[] }[];
  syscalls: SeccompRule[];
}

export type SeccompRule = OciSeccomp['syscalls'][number] & {
  includes?: SeccompCondition;
  excludes?: SeccompCondition;
};

/** `includes` requires all of the conditions; `excludes` matches on any. */
export interface SeccompCondition {
  caps?: string[];
  /** In Docker's spelling: amd64, arm64, … */
  arches?: string[];
  /** `4.8` */
  minKernel?: string;
}
