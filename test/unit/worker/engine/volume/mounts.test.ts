import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  inheritedMounts,
  mountRequests,
  parseBind,
} from '../../../../../worker/engine/volume/mounts.ts';

const CONFIG = { Image: 'x', Cmd: ['sh'] };

describe('mounts', () => {
  it('are read from the short form', () => {
    assert.equal(parseBind('/host:/in').type, 'bind');
    assert.deepEqual(
      [parseBind('name:/in:ro').type, parseBind('name:/in:ro').readOnly],
      ['volume', true],
    );
    assert.equal(parseBind('/in').source, '');
    assert.equal(parseBind('/a:/b:rshared').propagation, 'rshared');
    assert.equal(parseBind('/a:/b:cached,ro').readOnly, true);
    for (const bad of ['a:b', '/a:/b:/c:d', ':/x', '/a:/b:fast', '/a:/', './a:/b']) {
      assert.throws(() => parseBind(bad), { code: 'SWM_INVALID_ARGUMENT' }, bad);
    }
  });

  it('may not lie on one another', () => {
    assert.throws(
      () => mountRequests(CONFIG, { Binds: ['/a:/x'], Tmpfs: { '/x': '' } }),
      /Duplicate mount point: \/x/,
    );
  });

  it('stand in for the image’s volumes, and for those of other containers', () => {
    const lent = inheritedMounts(
      [
        {
          type: 'volume',
          name: 'lent',
          source: '/var/lent/part',
          destination: '/data',
          driver: 'local',
          mode: '',
          readWrite: true,
          propagation: '',
          nonRecursive: false,
          tmpfsOptions: '',
          anonymous: false,
        },
      ],
      { readOnly: true, mountpointOf: (volume) => `/var/${volume}` },
    );
    const config = { ...CONFIG, Volumes: { '/data': {}, '/logs/': {}, '/more': {} } };
    const found = mountRequests(config, { Binds: ['/host:/more'] }, lent);
    assert.deepEqual(
      found.map((one) => [one.type, one.source, one.target, one.readOnly, one.subpath]),
      [
        ['bind', '/host', '/more', false, ''],
        ['volume', 'lent', '/data', true, 'part'],
        ['volume', '', '/logs', false, ''],
      ],
    );
  });

  it('of the long form are checked', () => {
    const of = (mount: object) => () => mountRequests(CONFIG, { Mounts: [mount as never] });
    assert.throws(of({ Type: 'npipe', Target: '/x' }), /mount type unknown: "npipe"/);
    assert.throws(of({ Type: 'bind', Target: '/x' }), /field Source must not be empty/);
    assert.throws(of({ Type: 'tmpfs', Source: 'a', Target: '/x' }), /Source must not be specified/);
    assert.throws(of({ Type: 'volume', Target: 'x' }), /mount path must be absolute/);
  });

  it('have no options of other types', () => {
    const mount = { Type: 'volume' as const, Target: '/x', TmpfsOptions: { SizeBytes: 1 } };
    assert.throws(
      () => mountRequests(CONFIG, { Mounts: [mount] }),
      /TmpfsOptions must not be specified on mount type "volume"/,
    );
  });

  it('of memory take only what concerns them', () => {
    const of = (options: string) => mountRequests(CONFIG, { Tmpfs: { '/x': options } });
    assert.equal(of('size=64m,mode=1770,exec')[0]?.tmpfsOptions, 'size=64m,mode=1770,exec');
    for (const options of ['bind', 'rw,rshared', 'size', 'source=/etc', 'size=1\nx']) {
      assert.throws(() => of(options), /invalid tmpfs option/, options);
    }
  });
});
