// Validates a target. No error quotes a value, since most are secret.

import { invalid } from '../../../../common/base/errors.ts';
import { normalizeAddress, parseAddress } from '../../../../common/data/backups/address.ts';
import { validateBackupPolicy } from '../../../../common/data/backups/backup-schedule.ts';
import { BACKUP_RUN_LIMITS } from '../../../../common/limits/backup-runs.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { BackupTargetSpec, type TargetCredentials } from '../../../../proto/gen/swarm/backups.ts';
import { validateFileName } from '../../../admission/names.ts';

type Field = keyof TargetCredentials;

const FIELDS: Record<
  Field,
  { name: string; kind: 's3' | 'sftp'; isOptional?: true; isFile?: true }
> = {
  accessKeyId: { name: 'access key ID', kind: 's3' },
  secretAccessKey: { name: 'secret access key', kind: 's3' },
  region: { name: 'region', kind: 's3', isOptional: true },
  caCertificate: { name: 'CA certificate', kind: 's3', isOptional: true, isFile: true },
  sshKey: { name: 'SSH key', kind: 'sftp', isFile: true },
  knownHosts: { name: 'host key', kind: 'sftp', isFile: true },
};

/** Returns the spec to store. Throws SWM_INVALID_ARGUMENT. */
export function admitTarget(spec: BackupTargetSpec): BackupTargetSpec {
  const name = validateFileName(spec.annotations);
  const address = normalizeAddress(spec.address);
  validateTargetAccess(spec);
  if (spec.cluster) validateBackupPolicy(spec.cluster);
  const cluster = spec.cluster && { ...spec.cluster, target: '' };
  return BackupTargetSpec.fromPartial({ ...spec, annotations: { name }, address, cluster });
}

export function validateTargetAccess({ address, password, credentials }: BackupTargetSpec): void {
  if (!password.trim()) throw invalid('a backup target requires a password');
  checkSetting('password', password);
  checkCredentials(address, credentials);
}

/** Without credentials, restic and ssh would fall back to those of the host. */
function checkCredentials(address: string, credentials: TargetCredentials | undefined): void {
  const actual = parseAddress(address).kind;
  for (const [field, { name, kind, isOptional, isFile }] of Object.entries(FIELDS)) {
    const value = credentials?.[field as Field] ?? '';
    const target = `an ${kind.toUpperCase()} target`;
    if (value && kind !== actual) throw invalid(`the ${name} applies only to ${target}`);
    if (!value.trim() && kind === actual && !isOptional)
      throw invalid(`${target} requires its ${name}`);
    if (isFile) checkLimit(BACKUP_RUN_LIMITS.keyFile, name, value.length);
    else checkSetting(name, value);
  }
}

function checkSetting(name: string, value: string): void {
  checkLimit(BACKUP_RUN_LIMITS.setting, name, value.length);
  if (/[\0\r\n]/.test(value))
    throw invalid(`the ${name} contains a line break or a null character`);
}

/** Target names are case-insensitive, like all names in the store. */
export function isForTarget(
  policy: { readonly target: string } | undefined,
  name: string,
): boolean {
  return policy?.target.toLowerCase() === name.toLowerCase();
}
