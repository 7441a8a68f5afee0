/** What runc makes a filter of. */
export interface OciSeccomp {
  defaultAction: string;
  defaultErrnoRet?: number;
  architectures?: string[];
  flags?: string[];
  /** A socket that decides on calls with SCMP_ACT_NOTIFY. */
  listenerPath?: string;
  listenerMetadata?: string;
  syscalls: {
    names: string[];
    action: string;
    errnoRet?: number;
    args?: { index: number; value: number; valueTwo?: number; op: string }[];
  }[];
}

/** A profile in Docker's format: OCI's, with rules that count only in some containers. */
export interface SeccompProfile extends Omit<OciSeccomp, 'syscalls'> {
  /** Those of the machine's own architecture are used. */
  archMap?: { architecture: string; subArchitectures: string[] }[];
  syscalls: SeccompRule[];
}

export type SeccompRule = OciSeccomp['syscalls'][number] & {
  includes?: SeccompCondition;
  excludes?: SeccompCondition;
};

/** `includes` asks for all of it, `excludes` for any. */
export interface SeccompCondition {
  caps?: string[];
  /** As Docker writes them: amd64, arm64, … */
  arches?: string[];
  /** `4.8` */
  minKernel?: string;
}
