import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOSCALE_LABEL } from '../../../common/workloads/policies/labels.ts';
import { axisTop, errorRatios, gapPath, linePath } from '../../../dashboard/metrics/geometry.ts';
import { previousSpecOf, withRange } from '../../../dashboard/state/autoscale.ts';

test('a line breaks at a gap, which is shaded unless the other version has a value', () => {
  const values = [null, null, 0, 2, null, 1, null];
  assert.equal(linePath(values, 2), 'M2,100.0h1V0.0h1M5,50.0h1');
  assert.equal(gapPath([values, values.with(4, 0)]), 'M0,0V100H2V0ZM6,0V100H7V0Z');
});

test('axes end at round values', () => {
  assert.deepEqual([0.01, 1, 1.1, 21, 501].map(axisTop), [0.01, 1, 2, 50, 1000]);
});

test('without requests there is no error ratio', () => {
  assert.deepEqual(errorRatios({ Requests: [null, 0, 10], Errors: [null, 0, 2] }), [
    null,
    null,
    0.2,
  ]);
});

test("the autoscaler's count is not shown as a change", () => {
  const spec = (Replicas: number) => ({
    Name: 'web',
    TaskTemplate: {},
    Labels: { [AUTOSCALE_LABEL]: 'max=9' },
    Mode: { Replicated: { Replicas } },
  });
  assert.deepEqual(previousSpecOf({ Spec: spec(7), PreviousSpec: spec(2) }), spec(7));
});

test('a new range keeps the targets, and idle only with min=0', () => {
  const spec = {
    Name: 'web',
    TaskTemplate: {},
    Labels: { [AUTOSCALE_LABEL]: 'rps=5, Max=2,min=0,idle=1m' },
  };
  const label = (min: number) => withRange(spec, min, 9).Labels?.[AUTOSCALE_LABEL];
  assert.deepEqual([0, 2].map(label), ['min=0,max=9,rps=5,idle=1m', 'min=2,max=9,rps=5']);
  assert.throws(() => withRange({ ...spec, Labels: {} }, 1, 2), /no longer autoscaled/);
});
