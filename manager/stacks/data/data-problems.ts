// Finds the services that could never run with their data. A node's state and availability play no part,
// since waiting cures those.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import type { Steps } from '../../../common/async/time-slices.ts';
import { failedPrecondition } from '../../../common/base/errors.ts';
import { bindName, isBindName } from '../../../common/data/volume-stamp.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { command } from '../../../common/remedies/commands.ts';
import type { Service, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { unmatchedAdvice, unmatchedConstraint } from '../../model/nodes/satisfies.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { mountsIn, nameOf } from '../../model/specs/specs.ts';
import { volumeMounts } from '../../model/volumes/local-volumes.ts';
import { mayRunAt, otherWriters } from '../../model/volumes/locate-volume.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { serviceKey } from '../revisions.ts';
import {
  colocate,
  eligibleNodes,
  intersect,
  type Member,
  type NodeSet,
  type Split,
} from './colocation.ts';
import type { Survey, SurveyedSlot } from './data-survey.ts';
import { writtenData } from './writers.ts';

interface Problem {
  readonly volume: string;
  /** "problem: remedy". */
  readonly message: string;
  /** Otherwise the service runs, on a separate copy. */
  readonly isFatal: boolean;
}

/** Throws SWM_FAILED_PRECONDITION for a fatal problem that `before` does not have. Returns warnings. */
export function* checkPlacement(before: Survey, after: Survey): Steps<string[]> {
  const known = yield* problemsOf(before);
  const warnings: string[] = [];
  for (const [key, { message, isFatal }] of yield* problemsOf(after)) {
    if (isFatal && !known.get(key)?.isFatal) throw failedPrecondition(message);
    warnings.push(message);
  }
  return warnings;
}

/** By service and volume. */
function* problemsOf({ tx, services }: Survey): Steps<Map<string, Problem>> {
  const problems = new Map<string, Problem>();
  const add = (service: string, problem: Problem) => {
    const key = `${service}/${problem.volume}`;
    if (problems.get(key)?.isFatal) return;
    problems.set(key, { ...problem, message: `service ${service}: ${problem.message}` });
  };
  const perNode = new Set(
    services.flatMap(({ service }) => (isGlobal(service) ? writtenData(service.spec) : [])),
  );
  const pinnedBinds = new Set(
    services
      .flatMap(({ slots }) => slots[0]?.volumes ?? [])
      .flatMap(({ volume: { name, policy } }) =>
        policy === 'pin' && isBindName(name) ? name : [],
      ),
  );
  const members: Member[] = [];
  for (const { name, service, slots, isScaledToZero } of services) {
    for (const problem of strayReaders(service, pinnedBinds)) add(name, problem);
    if (isScaledToZero || !slots[0]?.volumes.length) continue;
    for (const problem of duplicateWriters(tx, service, slots[0])) add(name, problem);
    const eligible = eligibleNodes(tx, service.spec);
    for (const slot of slots) {
      const { nodes, found } = examineSlot(tx, slot);
      for (const problem of found) add(name, problem);
      const volumes = volumesToCreate(slot).filter((volume) => !perNode.has(volume.name));
      // Other slots add to the first one's restrictions only with data of their own.
      if (volumes.length > 0 && (slot === slots[0] || nodes))
        members.push({ name, eligible, nodes: nodes ?? eligible, volumes });
      yield;
    }
  }
  for (const split of (yield* colocate(members)).splits) add(split.service, splitProblem(split));
  return problems;
}

/** The same service under another stack's name, as after a project was renamed. */
function duplicateWriters(tx: ReadTx, service: Service, { volumes }: SurveyedSlot): Problem[] {
  const keyOf = (one: Service) => serviceKey(stackOf('service', one) ?? '', nameOf(one.spec));
  // An external volume lacks the stack's label.
  const declared = volumeMounts(service.spec?.task)
    .filter(({ volumeOptions }) => volumeOptions?.labels[STACK_LABEL])
    .map(({ source }) => source);
  return volumes.flatMap((located) => {
    const volume = located.volume.name;
    const writers = declared.includes(volume) ? otherWriters(tx, service, located) : [];
    const other = writers.find((one) => keyOf(one) === keyOf(service));
    if (!other) return [];
    const message = `service ${nameOf(other.spec)} also writes to volume ${volume}: remove that one first or, to share the volume, declare it external`;
    return { volume, message, isFatal: true };
  });
}

/** A read-only bind ties a task to no node. */
function strayReaders(service: Service, pinnedBinds: ReadonlySet<string>): Problem[] {
  if (isGlobal(service) || service.spec?.task?.placement?.constraints.length) return [];
  return mountsIn(service.spec?.task)
    .flatMap(({ source, readonly }) => (readonly ? (bindName(source) ?? []) : []))
    .filter((volume) => pinnedBinds.has(volume))
    .map((volume) => {
      const message = `it may run on another node than the writer of ${describeData(volume)}, and not see its files: use a named volume, or constrain both to one node`;
      return { volume, message, isFatal: false };
    });
}

function volumesToCreate({ volumes }: SurveyedSlot): Member['volumes'] {
  return volumes
    .filter(({ location }) => location.kind === 'new')
    .map(({ volume }) => volume)
    .filter(
      ({ name, policy, isPerNode, target }) =>
        policy === 'pin' && !isPerNode && !target && !isBindName(name),
    );
}

/** `nodes`: where the slot's existing data lets it run. */
function examineSlot(
  tx: ReadTx,
  { task, volumes }: SurveyedSlot,
): { nodes: NodeSet; found: Problem[] } {
  const found: Problem[] = [];
  let nodes: NodeSet;
  let anchor: VolumeClaim | undefined;
  for (const { volume, location } of volumes) {
    const { kind, copies } = location;
    const [copy] = copies;
    const report = (message: string, isFatal = true) =>
      found.push({ volume: volume.name, message, isFatal });
    if (!copy) continue;
    const usable = copies.filter((one) => mayRunAt(tx, task, one));
    if (kind === 'blocked' && copies.length > 1) report(location.reason.text);
    if ((kind === 'new' || kind === 'near') && usable.length === 0 && !volume.isPerNode)
      report(
        `${whereIs(tx, copy)}, which its constraints exclude, so it gets a separate copy`,
        false,
      );
    // A removed node may join again, under another ID.
    if (kind !== 'at' || volume.policy !== 'pin' || !tx.get('node', copy.nodeId)) continue;
    const common = intersect(nodes, new Set(usable.map(({ nodeId }) => nodeId)));
    if (usable.length === 0)
      report(constrainedAway(tx, copy, task.spec?.placement?.constraints ?? []));
    else if (anchor && common?.size === 0) report(onDifferentNodes(tx, anchor, copy));
    else {
      nodes = common;
      anchor = usable.find(({ nodeId }) => common?.has(nodeId));
    }
  }
  return { nodes, found };
}

function constrainedAway(tx: ReadTx, copy: VolumeClaim, constraints: readonly string[]): string {
  const unmatched = unmatchedConstraint(tx.all('node'), constraints);
  if (unmatched) return `${whereIs(tx, copy)}, and ${unmatchedAdvice(unmatched)}`;
  const name = claimName(tx, copy);
  const move = isBindName(copy.volume)
    ? ''
    : ` until "swarmctl volume move ${name} --to NODE" has moved it`;
  return `${whereIs(tx, copy)}, which its constraints exclude: allow that node${move}, or ${wording(command('release-volume', name))}`;
}

function onDifferentNodes(tx: ReadTx, a: VolumeClaim, b: VolumeClaim): string {
  const [fixed, moved] = isBindName(b.volume) ? [b, a] : [a, b];
  const move = isBindName(moved.volume)
    ? ''
    : `run "swarmctl volume move ${claimName(tx, moved)} --to ${nodeName(tx, fixed.nodeId)}", or `;
  return `${whereIs(tx, a)}, but ${whereIs(tx, b)}: ${move}mount them in separate services`;
}

function splitProblem({ volume, writer, isIntended }: Split): Problem {
  const message = isIntended
    ? `constraints keep it apart from service ${writer}, so each gets a separate copy of volume ${volume}`
    : `it shares volume ${volume} with service ${writer}, but constraints or other volumes tie them to different nodes: allow a common node, move the other volumes with "swarmctl volume move", or use remote storage`;
  return { volume, message, isFatal: !isIntended };
}

function whereIs(tx: ReadTx, { volume, nodeId }: VolumeClaim): string {
  return `${describeData(volume)} is on ${nodeName(tx, nodeId)}`;
}
