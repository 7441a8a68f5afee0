export const RESTORE_ACCESS = [
  '--restore-access',
  'also restore the earlier allow lists of ports and routes, and the basic-auth and secret versions of routes',
] as const;

export interface RestoreAccessFlag {
  readonly restoreAccess?: boolean;
}
