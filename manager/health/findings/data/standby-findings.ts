// Standby copies that are late, cannot be updated, or are needed.

import type { Finding, ObjectRef } from '../../../../common/api/health/findings.ts';
import { PAUSE_EXCEEDED } from '../../../../common/data/backups/snapshot.ts';
import { formatDuration } from '../../../../common/formats/duration.ts';
import { advise, sentences } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { StandbyStatus } from '../../../../proto/gen/swarm/protection.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { isDown } from '../../../model/nodes/nodes.ts';
import { membersOf } from '../../../model/volumes/copies/snapshot-group.ts';
import {
  runningPromotion,
  standbyAgeMs,
  standbyOf,
  standbyOverdueAt,
} from '../../../model/volumes/copies/standby.ts';
import { homeOf, predatesRestoreWarning } from '../../../model/volumes/copies/standby-home.ts';
import { copyState, isOnLostNode } from '../../../model/volumes/copy-state.ts';
import { serviceVolumes } from '../../../model/volumes/local-volumes.ts';
import { claimName } from '../../../model/volumes/resolve-claim.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Condition } from '../condition.ts';
import type { Context } from '../context.ts';
import { SWARM, serviceRef, timestamp } from '../describe.ts';
import { isHeldBack, LATER } from '../last-resort.ts';
import { isOwnedBy, isUnused } from './copy-findings.ts';

type Moment = Pick<Context, 'tx' | 'now'>;
export type StandbyProblem = Omit<Condition, 'object'>;

export function serviceStandbyFindings(context: Moment, service: Service): Finding[] {
  if (context.tx.count('protection') === 0 || serviceVolumes(service).length === 0) return [];
  const object = serviceRef(service);
  return findings(context, object, (volume) => isOwnedBy(context.tx, volume, object.name));
}

export function nodeStandbyFindings(context: Moment, node: ObjectRef): Finding[] {
  return findings(context, node, (volume) => homeOf(context.tx, volume).claim?.nodeId === node.id);
}

/** Of the volumes that no service would report. */
export function unusedStandbyFindings(context: Moment): Finding[] {
  return findings(context, SWARM, (volume) => isUnused(context.tx, volume));
}

function findings(
  context: Moment,
  object: ObjectRef,
  selects: (volume: string) => boolean,
): Finding[] {
  const { tx } = context;
  const leads = [...tx.all('protection')]
    .filter(({ id, standby }) => standby && selects(id))
    .flatMap(({ id }) => reportedGroup(tx, id).slice(0, 1));
  return [...new Set(leads)]
    .flatMap((volume) => standbyProblems(context, volume).map((one) => ({ ...one, about: volume })))
    .map((problem) => ({ ...problem, object }));
}

/** The volumes whose problems are reported together, under the name of the first. */
export function reportedGroup(tx: ReadTx, volume: string): string[] {
  return membersOf(tx, volume).filter((name) => standbyOf(tx, name));
}

/** Empty for all but the first volume of a group. */
export function standbyProblems(context: Moment, volume: string): StandbyProblem[] {
  const { tx } = context;
  const volumes = reportedGroup(tx, volume);
  const status = standbyOf(tx, volume);
  if (!status || volumes[0] !== volume) return [];
  const subject = `the standby copy of ${volumes.join(', ')}`;
  const [needed] = volumes.flatMap(
    (name) => promoting(tx, name) ?? promotable(context, name) ?? [],
  );
  if (needed) return [needed];
  const [late] = volumes.flatMap((name) => overdue(context, name, subject) ?? []);
  return [failure(status, subject) ?? [], late ?? []].flat();
}

function promoting(tx: ReadTx, volume: string): StandbyProblem | undefined {
  const promotion = runningPromotion(tx.get('protection', volume));
  if (!promotion) return undefined;
  const nodeId = promotion.copy?.nodeId ?? '';
  const error = isDown(tx.get('node', nodeId)) ? 'that node is down' : promotion.error;
  return {
    kind: 'standby-promoting',
    severity: error ? 'warning' : 'info',
    summary: `promoting the standby copy of ${promotion.volumes.join(', ')} on ${nodeName(tx, nodeId)}`,
    details: error ? error.split('\n') : [],
    ...sentences(
      error && advise`It is retried. To give up: ${command('cancel-promotion', volume)}.`,
    ),
  };
}

function promotable(context: Moment, volume: string): StandbyProblem | undefined {
  const { tx } = context;
  const [home, copy] = [homeOf(tx, volume), standbyOf(tx, volume)?.copy];
  if (home.state !== 'lost' || !copy) return undefined;
  const node = nodeName(tx, copy.nodeId);
  const start = isDown(tx.get('node', copy.nodeId)) ? `, start ${node} and run` : '';
  const { claim } = home;
  const isInUse =
    claim && !isOnLostNode(tx, claim) && !claim.isMissing && copyState(claim) !== 'stale';
  const keep = isInUse
    ? advise` To keep the home's data instead: ${command('adopt-copy', claimName(tx, claim))}.`
    : '';
  const discard = claim
    ? ''
    : advise` If you meant to delete the data: ${command('discard-standby', volume)}.`;
  const remedy = command('promote-standby', volume);
  const promote =
    claim && isDown(tx.get('node', claim.nodeId)) && tx.get('node', claim.nodeId)
      ? `Start ${nodeName(tx, claim.nodeId)}. If it is lost, continue`
      : 'To continue';
  return {
    kind: 'standby-promotable',
    severity: 'error',
    summary: `${home.problem}; ${node} has a standby copy that is ${ageOf(context, volume)} old`,
    details: reportedGroup(tx, volume).flatMap((name) => predatesRestoreWarning(tx, name) ?? []),
    ...(claim && isHeldBack(tx.get('node', claim.nodeId), context.now, remedy)
      ? sentences('Start the node', LATER)
      : advise`${promote} from that copy${start}: ${remedy}.${keep}${discard}`),
  };
}

function failure({ error, hasNoNode }: StandbyStatus, subject: string): StandbyProblem | undefined {
  if (!error) return undefined;
  const lines = error.split('\n');
  if (hasNoNode) {
    return {
      kind: 'standby-no-node',
      severity: 'warning',
      summary: `no node is eligible for ${subject}: ${lines[0]}`,
      details: lines.slice(1),
      advice: 'Add or activate a node on which its services could run.',
    };
  }
  return {
    kind: 'standby-failed',
    severity: 'warning',
    summary: `${subject} could not be updated: ${lines[0]}`,
    details: [],
    advice: lines.slice(1).join(' ') || 'Fix the cause. The update is retried.',
    // An exceeded pause limit has stalled the writers, even if a retry succeeds.
    isUrgent: error.includes(PAUSE_EXCEEDED),
  };
}

function overdue(context: Moment, volume: string, subject: string): StandbyProblem | undefined {
  const protection = context.tx.get('protection', volume);
  const since = standbyOverdueAt(protection);
  if (context.now < since) return undefined;
  const { copy, everyMs = 0, error } = protection?.standby ?? {};
  const state = copy ? `it is ${ageOf(context, volume)} old` : 'none is complete yet';
  const hasCause = error || homeOf(context.tx, volume).state === 'lost';
  return {
    kind: 'standby-overdue',
    severity: 'warning',
    since: timestamp(since),
    summary: `${subject} is overdue: ${state}, and the interval is ${formatDuration(everyMs)}`,
    details: [],
    advice: hasCause
      ? ''
      : 'A transfer may still be running. If that is usual, raise the interval.',
  };
}

function ageOf({ tx, now }: Moment, volume: string): string {
  const ms = standbyAgeMs(tx.get('protection', volume), now) ?? 0;
  return formatDuration(Math.ceil(ms / 1_000) * 1_000);
}
