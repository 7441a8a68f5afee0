import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Effect,
  FailureDetector,
} from '../../../../netdriver/gossip/liveness/failure-detector.ts';
import { ProbeSchedule } from '../../../../netdriver/gossip/liveness/probe-schedule.ts';
import { seededRandom } from '../../../support/seeded-random.ts';

function detectorOf(...others: string[]): FailureDetector {
  const detector = new FailureDetector({ random: seededRandom(1) }, { selfId: 'self' });
  detector.setMembers(['self', ...others]);
  return detector;
}

interface Run {
  readonly from?: number;
  readonly ms: number;
  /** Nodes that answer; the others are silent. */
  readonly answering: readonly string[];
  readonly before?: (now: number) => void;
}

/** Ticks for `ms` from `from` on; what was told to others, and whose life was judged anew. */
function run(detector: FailureDetector, { from = 0, ms, answering, before }: Run) {
  const told: string[] = [];
  const judged: string[] = [];
  let probes = 0;
  const perform = (effects: readonly Effect[]): void => {
    for (const effect of effects) {
      if (effect.type === 'unreachable') told.push(effect.nodeId);
      if (effect.type === 'changed') judged.push(`${effect.nodeId} ${effect.alive}`);
      if (effect.type !== 'ping') continue;
      probes += 1;
      if (answering.includes(effect.target)) perform(detector.acked(effect.target, 1));
    }
  };
  for (let now = from; now < from + ms; now += 100) {
    before?.(now);
    perform(detector.tick(now));
  }
  return { told, judged, probes };
}

test('a silent node is told of once, and then dead', () => {
  const { told, judged } = run(detectorOf('a', 'b'), { ms: 10_000, answering: ['b'] });
  assert.deepEqual(told, ['a']);
  assert.deepEqual(judged, ['a false']);
});

test('who answers lives, whatever the others say', () => {
  const detector = detectorOf('a', 'b', 'c', 'd');
  const everybody = ['a', 'b', 'c', 'd'];
  const before = () => {
    for (const by of ['b', 'c', 'd']) detector.accused('a', by);
  };
  const { judged, told } = run(detector, { ms: 60_000, answering: everybody, before });
  assert.deepEqual([judged, told], [[], []]);
});

/** When `a` is dead for a node that has no answer from the `silent` ones, and hears of `accusers`. */
function timeOfDeath(silent: readonly string[], accusers: readonly string[] = []): number {
  const everybody = ['a', 'b', 'c', 'd', 'e'];
  const detector = detectorOf(...everybody);
  for (const by of accusers) detector.accused('a', by);
  let death = Number.POSITIVE_INFINITY;
  const before = (now: number) => {
    if (!detector.isAlive('a')) death = Math.min(death, now);
  };
  const answering = everybody.filter((id) => !silent.includes(id));
  run(detector, { ms: 60_000, answering, before });
  return death;
}

test('who alone finds a node silent waits longer until it is dead', () => {
  assert.ok(timeOfDeath(['a'], ['b', 'c']) <= 2_000);
  assert.ok(timeOfDeath(['a'], ['b', 'b']) > 5_000, 'one node counts once');
  assert.ok(timeOfDeath(['a']) > 5_000);
  assert.ok(timeOfDeath(['a']) < 8_000, 'the way there may be broken for this node alone');
  assert.ok(timeOfDeath(['a', 'b', 'c', 'd', 'e']) > 5_000, 'it is cut off itself');
});

test('what another one has just reached is no corpse', () => {
  const detector = detectorOf('a', 'b', 'c', 'd');
  const before = () => {
    detector.vouched('a');
    for (const by of ['b', 'c']) detector.accused('a', by);
  };
  assert.deepEqual(run(detector, { ms: 5_000, answering: ['b', 'c', 'd'], before }).judged, []);
});

test('time in which it could not hear anybody is no silence of the others', () => {
  const detector = detectorOf('a', 'b', 'c', 'd');
  let now = 0;
  const judged: Effect[] = [];
  for (let i = 0; i < 5; i++) {
    for (const by of ['b', 'c']) detector.accused('a', by);
    judged.push(...detector.tick(now).filter(({ type }) => type === 'changed'));
    now += 10_000;
  }
  assert.deepEqual(judged, []);
});

test('a node that was dead lives as soon as it answers, and not before', () => {
  const detector = detectorOf('a');
  assert.deepEqual(run(detector, { ms: 10_000, answering: [] }).judged, ['a false']);
  detector.hint('a');
  assert.deepEqual(run(detector, { from: 10_000, ms: 3_000, answering: [] }).judged, []);
  detector.hint('a');
  assert.deepEqual(run(detector, { from: 13_000, ms: 3_000, answering: ['a'] }).judged, ['a true']);
});

test('a dead node is not asked more often than the living', () => {
  const { probes } = run(detectorOf('a', 'b'), { ms: 60_000, answering: ['b'] });
  assert.ok(probes <= 2 * 60 + 5, `${probes} probes`);
});

test('who was cut off for a moment is soon as quick as the others; who is starved is not', () => {
  const patienceAfter = (...answersMs: number[]) => {
    const others = ['a', 'b', 'c', 'd'];
    const detector = detectorOf(...others);
    for (const tookMs of answersMs) for (const nodeId of others) detector.acked(nodeId, tookMs);
    return detector.timeoutMultiplier;
  };
  assert.equal(patienceAfter(3_000, 2_000, 1_000, 2, 2, 2), 1);
  assert.ok(patienceAfter(3_000, 2, 2, 200, 2, 2) > 4);
});

/** `a` and `b` are the ring successors; they and `c` are not neighbours. */
function partialMesh(): FailureDetector {
  const detector = detectorOf(...'abcdefgh');
  detector.setNeighbours(new Set('defgh'));
  return detector;
}

test('a refutation clears an accusation without a probe', () => {
  const detector = partialMesh();
  for (const by of 'de') detector.accused('c', by);
  detector.refuted('c');
  assert.deepEqual(run(detector, { ms: 10_000, answering: [...'abdefgh'] }).judged, []);
});

test('an accused node gets the whole time to refute, however long the detector was idle', () => {
  const detector = partialMesh();
  run(detector, { ms: 100, answering: [...'abcdefgh'] });
  detector.accused('c', 'd');
  const isProbed = (effects: Effect[]) =>
    effects.some((effect) => effect.type === 'ping' && effect.target === 'c');
  const ticks = [detector.tick(900, 900), ...[1_000, 1_100, 1_200].map((at) => detector.tick(at))];
  assert.deepEqual(ticks.map(isProbed), [false, false, false, true]);
});

test('a blocked ring successor is marked down and reported once, although it refutes', () => {
  const detector = partialMesh();
  const before = (now: number) => {
    if (now % 2_000 === 0) detector.refuted('a');
  };
  const { judged, told } = run(detector, { ms: 30_000, answering: [...'bcdefgh'], before });
  assert.deepEqual({ judged, told }, { judged: ['a false'], told: ['a'] });
});

test('spot checks reach every peer, whatever their number', () => {
  for (const count of [24, 25, 50]) {
    const peers = Array.from({ length: count }, (_, i) => `n${i}`);
    const schedule = new ProbeSchedule({ random: seededRandom(1) }, { selfId: 'self' });
    schedule.setPeers(peers);
    schedule.setSweep(new Set(peers));
    const facts = { isDegraded: false, answers: () => true, isInDoubt: () => false };
    const probed = Array.from({ length: 5_000 }, () => schedule.nextTurn(facts)).flat();
    assert.equal(new Set(probed).size, count);
  }
});
