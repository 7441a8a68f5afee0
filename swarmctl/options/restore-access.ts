export const RESTORE_ACCESS = [
  '--restore-access',
  'also restore the earlier allow, basic-auth and secret versions of routes',
] as const;

export interface RestoreAccessFlag {
  readonly restoreAccess?: boolean;
}
