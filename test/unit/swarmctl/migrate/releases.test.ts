import assert from 'node:assert/strict';
import { test } from 'node:test';
import { releaseDigest } from '../../../../swarmctl/cluster/migrate/plan/releases.ts';
import { plan, service, task } from './swarms.ts';

const web = (Image: string) => service('site_web', [], {}, { ContainerSpec: { Image } });

function repeat(
  atSource: string,
  here: string,
  { isRecorded = true, useExisting = [] as string[] } = {},
) {
  const digest = releaseDigest(web('app:1').Spec);
  const services = isRecorded
    ? [
        {
          name: 'site_web',
          constraints: [],
          pins: [],
          anonymous: [],
          release: { source: digest, target: digest },
        },
      ]
    : [];
  const records = new Map([['site', { origin: 'old', binds: [], services }]]);
  return plan(
    { services: [web(atSource)], tasks: [task('site_web', 'old-1')] },
    { services: [web(here)], records },
    { useExisting },
  ).text;
}

test('a repeat brings the release that the source got meanwhile, but undoes none here', () => {
  assert.match(repeat('app:2', 'app:1'), /update service site_web/);
  assert.match(repeat('app:1', 'app:3'), /keep service site_web/);
  assert.match(repeat('app:2', 'app:3'), /BLOCKED: site_web has another release/);
  assert.match(repeat('app:2', 'app:3', { useExisting: ['site_web'] }), /keep service site_web/);
});

test('without a recorded release, the two sides are compared', () => {
  assert.match(repeat('app:1', 'app:1@sha256:0', { isRecorded: false }), /keep service/);
  assert.match(repeat('app:1', 'app:10', { isRecorded: false }), /BLOCKED/);
});
