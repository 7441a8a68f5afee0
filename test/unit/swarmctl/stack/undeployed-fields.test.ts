import assert from 'node:assert/strict';
import { test } from 'node:test';
import { taggedName } from '../../../../common/docker/images/pin.ts';
import { undeployedFields } from '../../../../swarmctl/stack/undeployed-fields.ts';

const field = (path: string, From: string, To: string) => ({
  Path: `TaskTemplate.ContainerSpec.${path}`,
  From,
  To,
});
const image = field('Image', 'app:1', 'app:2');
const variable = field('Env.WORD', '(hidden)', '(hidden)');
const file = field('Configs[/app.conf].ConfigName', 'conf', 'conf.v2');
const edits = [image, variable, file];
const baseline = {
  built: new Set([taggedName('mine')]),
  hasUnsetVariables: false,
};

test('every edit concerns a new container, and only files concern a restart', () => {
  assert.deepEqual(undeployedFields(edits, 'container', baseline), edits);
  assert.deepEqual(undeployedFields(edits, 'files', baseline), [file]);
});

test('with unset variables, only images and files count', () => {
  const unset = { ...baseline, hasUnsetVariables: true };
  assert.deepEqual(undeployedFields(edits, 'container', unset), [image, file]);
});

test('a built image and a scaled service are not edits', () => {
  const fields = [
    field('Image', 'mine:0123456789ab', 'mine:latest'),
    { Path: 'Mode.Replicated.Replicas', From: '3', To: '1' },
  ];
  assert.deepEqual(undeployedFields(fields, 'container', baseline), []);
});
