import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { holdingTheirAddress, withoutConflicts } from '../../../../netdriver/records/conflicts.ts';
import type { EndpointEntry } from '../../../../netdriver/records/endpoint.ts';
import fc from '../../../support/fast-check.ts';
import { endpointRow } from '../support/rows.ts';

const web = { serviceId: 's1', serviceName: 'web', virtualIp: '10.0.1.2', taskId: 't' };

function keptOf(rows: readonly EndpointEntry[]): string[] {
  return withoutConflicts(rows)
    .map(({ key }) => key)
    .sort();
}

describe('rows that contradict each other', () => {
  test('an address is whose it was made last, whoever writes more often', () => {
    const old = endpointRow({ endpointIp: '10.0.1.3' }, { key: 'old' });
    const now = endpointRow({ endpointIp: '10.0.1.3' }, { key: 'now', owner: 'node2' });
    for (const rows of [
      [old, now],
      [now, old],
    ]) {
      assert.deepEqual(keptOf(rows), ['now']);
    }
  });

  test('a service that is no more has neither its name nor its address', () => {
    const old = endpointRow({ ...web, endpointIp: '10.0.1.3' }, { key: 'old' });
    const unrelated = endpointRow({ endpointIp: '10.0.1.9' }, { key: 'tool' });
    const sameName = { ...web, serviceId: 's2', virtualIp: '10.0.1.7', endpointIp: '10.0.1.4' };
    const sameAddress = { ...web, serviceId: 's3', serviceName: 'db', endpointIp: '10.0.1.5' };
    for (const next of [sameName, sameAddress]) {
      assert.deepEqual(keptOf([old, endpointRow(next, { key: 'new' }), unrelated]), [
        'new',
        'tool',
      ]);
    }
  });

  test("a virtual address that became an endpoint's is no service's, and the other way round", () => {
    const service = endpointRow({ ...web, endpointIp: '10.0.1.3' }, { key: 'service' });
    const endpoint = endpointRow({ endpointIp: web.virtualIp }, { key: 'endpoint' });
    assert.deepEqual(keptOf([service, endpoint]), ['endpoint']);
    const later = endpointRow({ ...web, endpointIp: '10.0.1.4' }, { key: 'later' });
    assert.deepEqual(holdingTheirAddress([later, endpoint]), [later]);
    assert.deepEqual(keptOf([later, endpoint]), ['later']);
  });

  test('a container of a service that is no more can still be reached', () => {
    const old = endpointRow({ ...web, endpointIp: '10.0.1.3' });
    const next = endpointRow({ ...web, serviceId: 's2', endpointIp: '10.0.1.4' });
    assert.deepEqual(withoutConflicts([old, next]), [next]);
    assert.deepEqual(holdingTheirAddress([old, next]), [old, next]);
  });

  test('all generations of a service serve', () => {
    const rows = [3, 4].map((n) => endpointRow({ ...web, endpointIp: `10.0.1.${n}` }));
    assert.equal(withoutConflicts(rows).length, 2);
  });

  test('the order of the rows does not matter', () => {
    const some = fc.array(
      fc.record({
        endpointIp: fc.constantFrom('10.0.1.3', '10.0.1.4', '10.0.1.5'),
        serviceId: fc.constantFrom('', 's1', 's2'),
        serviceName: fc.constantFrom('web', 'db'),
        virtualIp: fc.constantFrom('', '10.0.1.2', '10.0.1.7'),
        version: fc.integer({ min: 1, max: 4 }),
      }),
      { maxLength: 8 },
    );
    fc.assert(
      fc.property(some, (records) => {
        const rows = records.map((record) => endpointRow(record));
        assert.deepEqual(keptOf([...rows].reverse()), keptOf(rows));
      }),
    );
  });
});
