import type { BackupTargetObject } from '../../../../common/api/data/backups.ts';
import { message } from './rules.ts';
import { fieldsOf } from './table.ts';

export const BACKUP_FIELDS = {
  // An address holds no credentials, and errors quote it.
  backupTarget: fieldsOf<BackupTargetObject>()({
    $: 'ID Name CreatedAt Address LastClusterBackupAt',
    Cluster: 'Schedule TimeZone Keep',
    Error: message,
  }),
} as const;
