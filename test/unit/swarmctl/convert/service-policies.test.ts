import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderProject } from '../../../../swarmctl/compose/load/render.ts';
import type { Conversion } from '../../../../swarmctl/stack/convert/index.ts';
import { loadFiles } from '../compose/memory-host.ts';
import { convert, convertWeb, specOf } from './fixture.ts';

function labelOf(conversion: Conversion): string | undefined {
  const { Labels = {} } = specOf(conversion, 'web');
  return Labels['swarm.canary'] ?? Labels['swarm.autoscale'];
}

const files = (keys: string) => ({ 'compose.yaml': `services: { web: { image: web, ${keys} } }` });

test('each form becomes the label, also from the output of stack config', () => {
  for (const [keys, label] of Object.entries({
    'x-canary: true': 'steps=10/50,interval=1m',
    'x-canary: {}': 'steps=10/50,interval=1m',
    'x-canary: none': undefined,
    'x-canary: "steps=0,manual"': 'steps=0,interval=1m,manual',
    'x-canary: { steps: 0, manual: false }': 'steps=0,interval=1m',
    'x-canary: { steps: [5, 20%], interval: 120s }': 'steps=5/20,interval=2m',
    'x-autoscale: { min: 0, max: 1 }': 'min=0,max=1,idle=10m',
    'x-autoscale: { max: 2, down-delay: 1m }': 'min=1,max=2,cpu=70,down-delay=1m',
  })) {
    assert.equal(labelOf(convertWeb(keys)), label, keys);
    for (const format of ['yaml', 'json'] as const)
      assert.equal(
        labelOf(convert(renderProject(loadFiles(files(keys)).project, format))),
        label,
        keys,
      );
  }
});

test('overrides merge by option in either form, and replace the steps', () => {
  for (const base of ['"steps=5/20,manual"', '{ steps: [5, 20], manual: true }']) {
    for (const [override, label] of Object.entries({
      '{ steps: [1] }': 'steps=1,interval=1m,manual',
      'manual=false': 'steps=5/20,interval=1m',
      '!override { interval: 5m }': 'steps=10/50,interval=5m',
      '!reset null': undefined,
      none: undefined,
    })) {
      const tree = { 'compose.override.yaml': `services: { web: { x-canary: ${override} } }` };
      assert.equal(labelOf(convertWeb(`x-canary: ${base}`, { tree })), label, override);
    }
  }
});

test('a variable can hold an option or a whole policy', () => {
  for (const keys of ['x-autoscale: $ALL', 'x-autoscale: { max: $MAX }']) {
    assert.equal(
      labelOf(convertWeb(keys, { env: { ALL: 'max=4', MAX: '4' } })),
      'min=1,max=4,cpu=70',
    );
    assert.throws(() => convertWeb(keys), /is empty/);
    assert.match(
      renderProject(loadFiles(files(keys), { skipInterpolation: true }).project, 'yaml'),
      /\$(ALL|MAX)/,
    );
  }
});

test('mistakes are reported at their key', () => {
  for (const [keys, expected] of Object.entries({
    'x-autoscale: { min: 2 }': /compose.yaml:2.*web.x-autoscale: autoscale needs max/,
    'x-canary: { step: 5 }': /did you mean "steps"/,
    'x-canary: step=5': /Did you mean steps/,
    'x-canary: [10, 50]': /must be a mapping such as/,
    'deploy: { x-canary: true }': /directly under a service/,
    'x-swarm: { autoscale: max=2 }': /did you mean x-autoscale/,
    'labels: { swarm.canary: manual }': /no effect on containers/,
    'x-canary: none, deploy: { labels: { swarm.canary: manual } }': /keep one/,
  }))
    assert.throws(() => convertWeb(keys), expected);
  const rest = '  side: { image: a, network_mode: "service:web", x-canary: true }';
  assert.throws(() => convertWeb('', { rest }), /set this on web/);
  assert.match(convertWeb('x-autoscaling: max=2').warnings.join(), /did you mean x-autoscale/);
});
