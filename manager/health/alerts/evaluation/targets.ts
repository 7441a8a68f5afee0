// The objects that can have alerts, and the candidates among their conditions.

import type { AlertSubject } from '../../../../common/api/health/alerts.ts';
import { shellWord } from '../../../../common/base/text.ts';
import { targetBackupProblems, volumeBackupProblems } from '../../../data/backups/problems.ts';
import { certificateStatus } from '../../../model/routes/certificates/status.ts';
import { routedHosts } from '../../../model/routes/hosts.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Context } from '../../findings/context.ts';
import { backedUpVolumes } from '../../findings/data/backup-findings.ts';
import { copyProblems, volumesWithCopies } from '../../findings/data/copy-findings.ts';
import { standbyProblems } from '../../findings/data/standby-findings.ts';
import { nodeRef, serviceRef } from '../../findings/describe.ts';
import { diagnoseNode } from '../../findings/nodes/node-findings.ts';
import { hostCertificateFinding } from '../../findings/routes/route-findings.ts';
import { deployFinding } from '../../findings/services/stack-findings.ts';
import { currentBackupProblems } from './backup-keys.ts';
import { type Candidate, candidatesOf, type Found } from './candidate.ts';
import { serviceCandidates } from './service-candidates.ts';
import { volumeOfSubject, volumeSubjectId } from './volume-keys.ts';

export type Target = Pick<AlertSubject, 'type' | 'id'>;

export function allTargets(tx: ReadTx): Target[] {
  const stored = (['node', 'stack', 'service'] as const).flatMap((type) =>
    Array.from(tx.all(type), ({ id }) => ({ type, id })),
  );
  const volumes = [...new Set([...backedUpVolumes(tx), ...volumesWithCopies(tx)])].map((id) => ({
    type: 'volume' as const,
    id: volumeSubjectId(id),
  }));
  return [
    ...stored,
    ...volumes,
    ...Array.from(tx.all('backupTarget'), ({ id }) => ({ type: 'target' as const, id })),
    ...Array.from(routedHosts(tx), (id) => ({ type: 'host' as const, id })),
  ];
}

/** Only the explanations of `swarmctl why` need the nodes' load and the Raft members. */
export function alertContext(tx: ReadTx, now: number): Context {
  return { tx, now, nodes: new Map(), raft: { hasLeader: true, members: [] } };
}

export function candidatesFor(context: Context, { type, id }: Target): Candidate[] {
  const { tx, now } = context;
  const about = (name: string, whyArguments: string, found: readonly Found[]) => {
    const advice = `Run "${`swarmctl why ${whyArguments}`.trim()}".`;
    return found.map((each) => ({ advice, ...each, object: { type, id, name } }));
  };
  switch (type) {
    case 'host': {
      const certificate = certificateStatus(tx, id, new Date(now));
      const finding =
        certificate && hostCertificateFinding(tx, certificate, { type, id, name: id });
      return finding ? about(id, `--type host ${shellWord(id)}`, candidatesOf([finding])) : [];
    }
    case 'volume': {
      const name = volumeOfSubject(id);
      const conditions = [
        standbyProblems(context, name),
        copyProblems(tx, name),
        currentBackupProblems(volumeBackupProblems(tx, name), now),
      ];
      return about(name, '', candidatesOf(conditions.flat()));
    }
    case 'target': {
      const target = tx.get('backupTarget', id);
      if (!target) return [];
      const conditions = currentBackupProblems(targetBackupProblems(tx, target), now);
      return about(nameOf(target.spec), '', candidatesOf(conditions));
    }
    case 'node': {
      const node = tx.get(type, id);
      if (!node) return [];
      const { name } = nodeRef(node);
      return about(name, name, candidatesOf(diagnoseNode(context, node).findings));
    }
    case 'stack': {
      const stack = tx.get(type, id);
      const finding = stack && deployFinding(stack);
      return finding ? about(finding.object.name || id, '', candidatesOf([finding])) : [];
    }
    case 'service': {
      const service = tx.get(type, id);
      if (!service || service.oneOff) return [];
      const { name } = serviceRef(service);
      return about(name, name, serviceCandidates(context, service));
    }
  }
}
