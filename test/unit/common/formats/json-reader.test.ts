import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import {
  flag,
  mapOf,
  object,
  readFields,
  text,
  texts,
} from '../../../../swarmd/api/convert/json-fields.ts';

describe('a JSON object of a client', () => {
  test('has its names in any case, the last of two counts', () => {
    const json = new JsonReader({ mode: { REPLICATED: { replicas: 5 } }, NAME: 'a', name: 'b' });
    assert.equal(json.object('Mode')?.object('Replicated')?.count('Replicas'), 5);
    assert.equal(json.string('Name'), 'b');
    assert.equal(json.has('Labels'), false);
  });

  test('keeps the names that are the user’s', () => {
    const json = new JsonReader({ labels: { a: '1', A: '2' }, ports: { Web: {}, web: null } });
    assert.deepEqual(json.stringMap('Labels'), { a: '1', A: '2' });
    const ports = json.map('Ports');
    assert.deepEqual(ports.names, ['Web', 'web']);
    assert.equal(ports.has('Web'), true);
    assert.equal(ports.has('web'), false);
    assert.equal(ports.has('WEB'), false);
    assert.equal(json.map('Volumes').names.length, 0);
  });

  test('says where something has another type', () => {
    const json = new JsonReader({ spec: { labels: { a: 1 } } }).object('Spec');
    assert.throws(
      () => json?.stringMap('Labels'),
      /Spec\.Labels must be an object with string values, found 1/,
    );
    assert.throws(
      () => json?.map('Labels').string('a'),
      /Spec\.Labels\.a must be a string, found 1/,
    );
  });

  test('is read with its fields under their own names, and without strangers', () => {
    interface Host {
      Binds?: string[] | null;
      Networks?: Record<string, { Aliases?: string[] }>;
      Init?: boolean | null;
      Name?: string;
    }
    const json = new JsonReader({
      binds: ['/a:/b'],
      NETWORKS: { Front: { aliases: ['x'], id: 7 } },
      init: null,
      Colour: 'red',
    });
    const host = readFields<Host>(json, {
      Binds: texts,
      Networks: mapOf(object<{ Aliases?: string[] }>({ Aliases: texts })),
      Init: flag,
      Name: text,
    });
    assert.deepEqual(host, { Binds: ['/a:/b'], Networks: { Front: { Aliases: ['x'] } } });
  });
});
