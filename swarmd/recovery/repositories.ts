import type { RepositoryKind } from '../../manager/index.ts';
import type { BackupTargetSpec } from '../../proto/gen/swarm/backups.ts';
import type { Repository } from '../../worker/index.ts';

export type OpenRepository = (
  target: BackupTargetSpec,
  kind: RepositoryKind,
) => Promise<Pick<Repository, 'list' | 'backUpStream' | 'dump'>>;
