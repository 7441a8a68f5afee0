import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeNodes, levelOf } from '../../../../common/cluster/feature-level.ts';
import { NodeDescription } from '../../../../proto/gen/swarm/types.ts';
import { DESCRIPTIONS } from '../../../support/releases.ts';

const level = (fields: object) => levelOf(NodeDescription.fromPartial(fields));

test('the releases that report no level are told apart by the gossip proof', () => {
  assert.equal(level(DESCRIPTIONS['582bb62b']), 0);
  assert.equal(level(DESCRIPTIONS['333c462d']), 1);
});

test('a reported level counts, and the version where an old leader dropped it', () => {
  assert.equal(level({ engine: { engineVersion: '0.9.0' }, featureLevel: 7 }), 7);
  assert.equal(level({ engine: { engineVersion: '0.2.0' } }), 2);
});

test('a node that has not registered has no level', () => {
  assert.equal(levelOf(undefined), undefined);
  assert.equal(level({ routes: ['10.1.0.0/16'] }), undefined);
});

test('nodes are listed by release, without control characters, and at most 20 of each', () => {
  const nodes = [
    { name: 'w10', version: '0.1.0', level: 0 },
    { name: 'w2', version: '0.1.0', level: 0 },
    { name: 'x', version: '0.1.0', level: 1 },
    { name: 'y\n', version: '0.2.0', level: 2 },
  ];
  assert.equal(
    describeNodes(nodes),
    'w2, w10 (0.1.0 build 582bb62b); x (0.1.0 build 333c462d); y? (0.2.0)',
  );
  const many = Array.from({ length: 23 }, (_, i) => ({ name: `w${i}`, version: '1', level: 2 }));
  assert.match(describeNodes(many), /w19 and 3 more \(1\)$/);
});
