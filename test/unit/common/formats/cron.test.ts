import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cron } from 'croner';
import { SwarmError } from '../../../../common/base/errors.ts';
import { Schedule } from '../../../../common/formats/cron/schedule.ts';
import { parseCronLabels } from '../../../../common/formats/cron/settings.ts';

const MINUTE = 60_000;

function instants(expression: string, zone: string, from: string, count: number): number[] {
  const schedule = new Schedule(expression, zone);
  let time = Date.parse(from);
  return Array.from({ length: count }, () => {
    time = schedule.next(time);
    return time;
  });
}

/** Zone, expression, and three consecutive instants, of which the second is on the day of the change. */
const FIXED = {
  skipped: [
    [
      'Europe/Berlin',
      '30 2',
      '2026-03-28T02:30+01:00',
      '2026-03-29T03:00+02:00',
      '2026-03-30T02:30+02:00',
    ],
    [
      'America/New_York',
      '30 2',
      '2026-03-07T02:30-05:00',
      '2026-03-08T03:00-04:00',
      '2026-03-09T02:30-04:00',
    ],
    [
      'Australia/Lord_Howe',
      '15 2',
      '2026-10-03T02:15+10:30',
      '2026-10-04T02:30+11:00',
      '2026-10-05T02:15+11:00',
    ],
    [
      'America/Havana',
      '0 0',
      '2026-03-07T00:00-05:00',
      '2026-03-08T01:00-04:00',
      '2026-03-09T00:00-04:00',
    ],
    [
      'Europe/Berlin',
      '30 2,14',
      '2026-03-28T14:30+01:00',
      '2026-03-29T03:00+02:00',
      '2026-03-29T14:30+02:00',
    ],
  ],
  repeated: [
    [
      'Europe/Berlin',
      '30 2',
      '2026-10-24T02:30+02:00',
      '2026-10-25T02:30+02:00',
      '2026-10-26T02:30+01:00',
    ],
    [
      'America/New_York',
      '30 1',
      '2026-10-31T01:30-04:00',
      '2026-11-01T01:30-04:00',
      '2026-11-02T01:30-05:00',
    ],
    [
      'Australia/Lord_Howe',
      '45 1',
      '2026-04-04T01:45+11:00',
      '2026-04-05T01:45+11:00',
      '2026-04-06T01:45+10:30',
    ],
    [
      'Europe/Berlin',
      '30 2,14',
      '2026-10-24T14:30+02:00',
      '2026-10-25T02:30+02:00',
      '2026-10-25T14:30+01:00',
    ],
  ],
};

for (const [kind, cases] of Object.entries(FIXED)) {
  test(`a fixed time runs once when daylight saving time has it ${kind}`, () => {
    for (const [zone = '', time, before = '', ...later] of cases) {
      const expression = `${time} * * *`;
      const [change = 0, after] = later.map(Date.parse);
      assert.deepEqual(instants(expression, zone, before, 2), [change, after], zone);
      // An update or a new leader asks from any moment, also from within the repeated hour.
      const schedule = new Schedule(expression, zone);
      for (let offset = -125; offset <= 125; offset += 10) {
        const expected = offset < 0 ? change : after;
        assert.equal(schedule.next(change + offset * MINUTE), expected, `${zone} ${offset}`);
      }
    }
  });
}

test('a frequent schedule keeps its pace through both changes', () => {
  for (const [zone = '', , , change = ''] of [...FIXED.skipped, ...FIXED.repeated]) {
    const from = Date.parse(change) - 120 * MINUTE;
    const expected = Array.from({ length: 20 }, (_, i) => from + (i + 1) * 15 * MINUTE);
    assert.deepEqual(instants('*/15 * * * *', zone, new Date(from).toISOString(), 20), expected);
  }
});

test('instants around both changes agree with the time zone support of croner', () => {
  const times = [
    '30 2 * * *',
    '0,30 1-3 * * *',
    '*/20 2 * * *',
    '0 */2 * * *',
    '@hourly',
    '@daily',
  ];
  for (const expression of [...times, '15 2 * * SUN', '0 3 25-31 3,10 *', '0 0 29 2 *']) {
    for (const [zone = '', , , change = ''] of [...FIXED.skipped, ...FIXED.repeated]) {
      const schedule = new Schedule(expression, zone);
      const reference = new Cron(expression, { timezone: zone, fixedTimeRule: 'no-wildcard' });
      for (const minutes of [-90_000, -2_000, -1_440, -61, -0.01, 0, 29, 31, 61]) {
        const from = new Date(Date.parse(change) + minutes * MINUTE);
        const subject = `${expression} in ${zone} after ${from.toISOString()}`;
        assert.deepEqual(new Date(schedule.next(from.getTime())), reference.nextRun(from), subject);
      }
    }
  }
});

test('the last instant of a span is found, at its very end too', () => {
  const schedule = new Schedule('*/10 * * * * *', 'UTC');
  const end = Date.UTC(2030, 0, 1);
  assert.equal(schedule.last(0, end), end);
  assert.equal(schedule.last(0, end - 1), end - 10_000);
  assert.equal(new Schedule('* * * * * *', 'UTC').last(7, end + 999), end);
});

test('bad labels are refused with the cause and the remedy', () => {
  const cases: [Record<string, string>, RegExp][] = [
    [{ schedule: '0 0 30 2 *' }, /matches no date/],
    [{ schedule: '0 0 31 4,6 *', timezone: 'Europe/Berlin' }, /matches no date/],
    [{ schedule: '* * 2 * 3 0L', timezone: 'Europe/Berlin' }, /matches no date/],
    [{ schedule: '61 * * * *' }, /minute: 61.*five fields/],
    [{ schedule: '* * *' }, /expected 5 or 6 fields, found 3/],
    [{ schedule: '2030-01-01T00:00:00' }, /not a cron expression/],
    [{ schedule: 'CRON_TZ=UTC 0 0 * * *' }, /includes a time zone/],
    [{ schedule: '@reboot' }, /@reboot is not supported/],
    [{ schedule: '1,'.repeat(300) }, /over the limit of 512/],
    [{ timezone: 'Europe/Berln' }, /unknown time zone "Europe\/Berln".*IANA/],
    [{ timezone: '' }, /unknown time zone/],
    [{ timezon: 'UTC' }, /Did you mean swarm.cron.timezone\?/],
    [{ enable: 'true' }, /unknown label swarm.cron.enable Use one of/],
    [{ overlap: 'queue' }, /forbid, allow or replace/],
    [{ timeout: '5' }, /a duration of at least 1s/],
    [{ 'catch-up': '0s' }, /a duration of at least 1s/],
    [{ history: '0' }, /at least 1/],
    [{ history: '101' }, /over the limit of 100/],
    [{ suspend: 'maybe' }, /true or false/],
  ];
  for (const [given, expected] of cases) {
    const entries = Object.entries({ schedule: '@daily', ...given });
    const labels = Object.fromEntries(entries.map(([key, value]) => [`swarm.cron.${key}`, value]));
    assert.throws(
      () => parseCronLabels(labels)?.schedule.requireInstants(),
      (error) => error instanceof SwarmError && expected.test(`${error.message} ${error.hint}`),
      `${expected}`,
    );
  }
  assert.throws(() => parseCronLabels({ 'swarm.cron.timeout': '1h' }), /requires a schedule/);
  assert.equal(parseCronLabels({ 'swarm.cronjob.enable': 'true' }), undefined);
});
