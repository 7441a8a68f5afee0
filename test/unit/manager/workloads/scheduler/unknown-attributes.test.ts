import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  constraintWarnings,
  suggestAttribute,
} from '../../../../../manager/model/nodes/unknown-attributes.ts';
import { explainTask } from '../../../../../manager/workloads/scheduler/schedule.ts';
import { infos, noContext, node, waiting } from './objects.ts';

test('suggests the attribute that was meant', () => {
  const suggestions = {
    'node.label.zone': 'node.labels.zone',
    'node.lables.Zone': 'node.labels.Zone',
    'labels.zone': 'node.labels.zone',
    'engine.label.os': 'engine.labels.os',
    'node.zone': 'node.labels.zone',
    zone: 'node.labels.zone',
    'node.labels': 'node.labels.NAME',
    hostname: 'node.hostname',
    'node.hostnmae': 'node.hostname',
    'node.roles': 'node.role',
    'nod.role': 'node.role',
    'node.os': 'node.platform.os',
  };
  for (const [key, meant] of Object.entries(suggestions))
    assert.equal(suggestAttribute(key), meant, key);
});

test('only unknown attributes are warned about', () => {
  assert.deepEqual(constraintWarnings(['node.labels.a==1', 'Node.Role != worker', 'nonsense']), []);
  assert.deepEqual(constraintWarnings(['node.label.zone != a']), [
    'A constraint matches no node: unknown attribute node.label.zone, did you mean node.labels.zone?',
  ]);
});

test('a pending task names the unknown attribute, even behind another mismatch', () => {
  const constraints = ['node.role==manager', 'node.label.zone==a'];
  const task = waiting('t', { spec: { placement: { constraints } } });
  assert.equal(
    explainTask(infos(node('a')), task, noContext).summary,
    'no suitable node (scheduling constraints not satisfied on 1 node: unknown attribute node.label.zone, did you mean node.labels.zone?)',
  );
});
