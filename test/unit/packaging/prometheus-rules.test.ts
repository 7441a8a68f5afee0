import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { systemClock } from '../../../common/async/clock.ts';
import { Metrics, processFacts } from '../../../swarmd/metrics/index.ts';

const RULES = 'packaging/root/usr/share/swarm-ts/prometheus-rules.yml';
const CASES = 'test/unit/packaging/prometheus-rules-cases.yml';

const groups: { rules: { alert: string; expr: string }[] }[] = parse(
  readFileSync(RULES, 'utf8'),
).groups;
const rules = groups.flatMap((group) => group.rules);

test('the daemon has every metric that the rules use', async () => {
  const none = () => undefined;
  const metrics = new Metrics({
    clock: systemClock,
    manager: none,
    process: processFacts,
    usage: none,
  });
  const text = await metrics.scrape();
  const used = rules.flatMap(({ expr }) => expr.match(/\bswarm_\w+/g) ?? ['a metric']);
  assert.deepEqual(
    used.filter((name) => !text.includes(`# TYPE ${name} `)),
    [],
  );
});

test('every rule has a case in which it fires', () => {
  const cases: { alert_rule_test: { alertname: string; exp_alerts?: unknown[] }[] }[] = parse(
    readFileSync(CASES, 'utf8'),
  ).tests;
  const firing = cases
    .flatMap((each) => each.alert_rule_test)
    .filter((each) => each.exp_alerts?.length);
  assert.deepEqual(
    new Set(firing.map(({ alertname }) => alertname)),
    new Set(rules.map(({ alert }) => alert)),
  );
});

test('promtool passes the cases', () => {
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', CASES], {
    encoding: 'utf8',
  });
  assert.equal(status, 0, stdout + stderr);
});
