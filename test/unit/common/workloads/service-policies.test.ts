import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSwarmError } from '../../../../common/base/errors.ts';
import { normalizePolicy } from '../../../../swarmctl/service/spec/policy-labels.ts';

test('every spelling of a policy has one label, with its defaults', () => {
  for (const [name, text, label] of [
    ['canary', 'true', 'steps=10/50,interval=1m'],
    ['canary', ' Steps = 0 / 5% , manual,\ninterval=90s,', 'steps=0/5,interval=1m30s,manual'],
    ['canary', 'manual=no,header=X-B,interval=1d', 'steps=10/50,interval=24h,header=X-B'],
    ['canary', 'None', undefined],
    ['autoscale', 'max=5', 'min=1,max=5,cpu=70'],
    ['autoscale', 'min=0,max=1', 'min=0,max=1,idle=10m'],
    ['autoscale', 'max=3,rps=.5,down_delay=10s', 'min=1,max=3,rps=0.5,down-delay=10s'],
    ['autoscale', 'cpu=150%,concurrency=8,max=3', 'min=1,max=3,cpu=150,concurrency=8'],
  ] as const) {
    assert.equal(normalizePolicy(name, text), label);
    assert.equal(normalizePolicy(name, label ?? ''), label);
  }
});

test('a refusal names the cause or the remedy', () => {
  for (const [name, text, expected] of [
    ['canary', 'steps=10,50', /steps=10\/50/],
    ['canary', 'steps=10/10', /ascending/],
    ['canary', 'steps=0.1', /whole percentages/],
    ['canary', 'steps=101', /0 to 100/],
    ['canary', `steps=${[...Array(21).keys()].join('/')}`, /limit of 20/],
    ['canary', 'intervall=1m', /Did you mean interval/],
    ['canary', 'interval=60', /duration such as/],
    ['canary', 'interval=4s', /at least 5s/],
    ['canary', 'interval=2d', /over the limit/],
    ['canary', 'manual=', /is empty/],
    ['canary', 'header=X-A: b', /header name/],
    ['canary', 'header=host', /custom header/],
    ['canary', 'constructor=1', /The options are/],
    ['autoscale', 'min=2', /needs max/],
    ['autoscale', 'min=0,max=0', /at least 1/],
    ['autoscale', 'min=3,max=2', /greater than max/],
    ['autoscale', 'min=1 max=2', /with commas/],
    ['autoscale', 'max: 2', /key=value/],
    ['autoscale', 'max=2,max=3', /twice/],
    ['autoscale', 'maxReplicas=2', /Did you mean max/],
    ['autoscale', 'max=100001', /over the limit/],
    ['autoscale', 'max=2,cpu=0.7', /percentage/],
    ['autoscale', 'max=2,rps=0', /at least/],
    ['autoscale', 'max=2,mem=70', /The targets are/],
    ['autoscale', 'max=2,idle=1m', /only with min=0/],
  ] as const) {
    assert.throws(
      () => normalizePolicy(name, text),
      (error) => isSwarmError(error) && expected.test(`${error.message} ${error.hint}`),
      text,
    );
  }
});
