import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceVolumes } from '../../../../manager/model/volumes/local-volumes.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { type VolumeServiceInit, volumeService } from '../store/volume-service.ts';

const NFS = { type: 'nfs', device: ':/export' };
const DEFAULTS: readonly [VolumeServiceInit, string][] = [
  [{}, 'data pin'],
  [{ replicas: 0 }, 'data pin'],
  [{ replicas: 2 }, 'data prefer'],
  [{ replicas: 2, policy: 'pin' }, 'data pin'],
  [{ replicas: 2, volumes: ['{{.Service.Name}}-{{.Task.Slot}}'] }, 'db-1 pin'],
  [{ replicas: 2, volumes: ['{{.Service.Name}}'] }, 'db prefer'],
  [{ volumes: ['data', 'data'] }, 'data pin'],
  [{ volumes: ['', '{{.Task.ID}}', '{{.Task.Name}}', 'on-{{.Node.Hostname}}'] }, ''],
  [{ policy: 'any' }, ''],
  [{ options: NFS }, ''],
  [{ options: NFS, policy: 'pin' }, 'data pin'],
  [{ options: { type: 'tmpfs', device: 'tmpfs' } }, ''],
  [{ options: { type: 'ext4', device: '/dev/sdb' } }, 'data pin'],
  [{ options: { type: 'none', o: 'bind', device: '/srv' } }, 'data pin'],
];

function policies(fields: Parameters<typeof Service.fromPartial>[0]): string {
  const volumes = serviceVolumes(Service.fromPartial(fields));
  return volumes.map(({ name, policy }) => `${name} ${policy}`).join();
}

test('the default policy follows the replicas, the name and the driver options', () => {
  for (const [init, expected] of DEFAULTS) {
    const spec = volumeService(init);
    assert.equal(policies({ spec, pinsByDefault: true }), expected, JSON.stringify(init));
  }
});

test('a service of an earlier release prefers, unless its label says otherwise', () => {
  assert.equal(policies({ spec: volumeService() }), 'data prefer');
  assert.equal(policies({ spec: volumeService({ policy: 'pin' }) }), 'data pin');
});

test('a job is pinned if it has one completion, and a global service never', () => {
  const inMode = (mode: object) =>
    policies({ spec: { ...volumeService(), mode: mode as never }, pinsByDefault: true });
  const job = (totalCompletions: number) => ({
    $case: 'replicatedJob',
    replicatedJob: { totalCompletions },
  });
  assert.equal(inMode(job(1)), 'data pin');
  assert.equal(inMode(job(2)), 'data prefer');
  assert.equal(inMode({ $case: 'global', global: {} }), '');
});

test('an upgraded stack keeps its anonymous volumes, although 0.2.0 gave it start-first', () => {
  assert.equal(
    policies({ spec: volumeService({ stack: 's', volumes: [''], startsFirst: true }) }),
    'db.1-mnt-0-ebf8bce3 prefer',
  );
});
