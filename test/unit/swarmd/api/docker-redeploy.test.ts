import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { serviceSpecFromApi } from '../../../../swarmd/api/convert/services/service-spec.ts';
import { dockerRedeploy } from '../../../../swarmd/api/routes/services/docker-redeploy.ts';

const STACK = { 'com.docker.stack.namespace': 'app' };
const BACKUP = { 'swarm.volume.backup': 'offsite' };

function body(labels: object, ofContainer: object, ofVolume: object, more: object = {}) {
  const VolumeOptions = { Labels: { ...STACK, ...ofVolume } };
  const Mounts = [{ Type: 'volume', Source: 'app_data', Target: '/data', VolumeOptions }];
  const ContainerSpec = { Image: 'web', Labels: { ...STACK, ...ofContainer }, Mounts };
  return {
    Name: 'app_web',
    Labels: { ...STACK, ...labels },
    TaskTemplate: { ContainerSpec },
    ...more,
  };
}

type Json = Record<string, unknown>;

const specOf = (json: Json) => serviceSpecFromApi(new JsonReader(json));

function redeploy(stored: Json, sent: Json, literal: string[] = [], isStamped = true) {
  const stackStamp = isStamped ? { literalLabels: { ids: literal } } : undefined;
  const service = { ...Service.fromPartial({ stackStamp }), spec: specOf(stored) };
  return dockerRedeploy(new JsonReader(sent), specOf(sent), service);
}

const ROUTES = { 'swarm.routes': 'a.test:80' };
const PLAIN = body({}, {}, {});

test('the labels of keys that Docker ignores stay, with the mode and order that they imply', () => {
  const labels = { ...ROUTES, 'swarm.canary': 'steps=10', 'swarm.autoscale': 'min=1,max=2,cpu=50' };
  const web = body(labels, { 'swarm.container.shm-size': '1g' }, BACKUP, {
    UpdateConfig: { Parallelism: 2, Order: 'start-first' },
  });
  const sent = { ...PLAIN, UpdateConfig: { Parallelism: 2, Order: '' } };
  assert.deepEqual(redeploy(web, sent)?.spec, specOf(web));
  const job = body({ 'swarm.cron.schedule': '@daily' }, {}, {}, { Mode: { ReplicatedJob: {} } });
  assert.deepEqual(redeploy(job, PLAIN)?.spec, specOf(job));
});

test('a label goes if the file spelled it out, or if it has no key of its own', () => {
  const stored = body({ ...ROUTES, team: 'a' }, {}, BACKUP);
  const literal = redeploy(stored, stored)?.literal;
  assert.deepEqual(literal, ['swarm.routes', 'swarm.volume.backup of /data']);
  assert.deepEqual(redeploy(stored, PLAIN, literal), {
    spec: specOf(PLAIN),
    literal: [],
    warnings: [],
  });
});

test("an edit of a spec that was read, and Docker's own stacks, are left alone", () => {
  const stored = body(ROUTES, {}, {});
  const edited = { ...PLAIN, TaskTemplate: { ...PLAIN.TaskTemplate, Runtime: 'container' } };
  assert.equal(redeploy(stored, edited), undefined);
  assert.equal(redeploy(stored, PLAIN, [], false), undefined);
});
