import { type LongTest, longTests } from './long-tests.ts';
import { SourceGraph } from './source-graph.ts';

export const LAB_TEST = 'test/e2e/long/cron.test.ts';
export const UNIT_TEST = 'test/unit/plan.long.test.ts';

const FILES: Readonly<Record<string, string>> = {
  'README.md': '',
  'package-lock.json': '',
  'cluster.sh': 'node "$REPO/test/support/write-programs.ts"',
  'common/time.ts': '',
  'common/unused.ts': '',
  'common/schedule.ts': `import './time.ts';`,
  'manager/cron/runs.ts': `import '../../common/schedule.ts';`,
  'manager/plan.ts': '',
  'swarmd/main.ts': `import '../manager/cron/runs.ts';\nimport '../manager/plan.ts';`,
  'docs/cron.md': '',
  'docs/other.md': '',
  'test/support/write-programs.ts': `bundle('swarmd/main.ts');`,
  'test/e2e/lab.ts': `// @needs sshd\nnew URL('../../cluster.sh', import.meta.url);`,
  [LAB_TEST]: `// @covers manager/cron\nimport '../lab.ts';\nfollow('docs/cron.md');`,
  [UNIT_TEST]: `import '../../manager/plan.ts';\nprocess.env['SEEDS'];\nprocess.env.PATH;`,
};

/** A small project in memory, with one long test in a lab and one without. */
export function fakeCheckout(changes: Readonly<Record<string, string>> = {}): {
  graph: SourceGraph;
  tests: LongTest[];
} {
  const files = { ...FILES, ...changes };
  const graph = new SourceGraph(Object.keys(files), (path) => files[path] as string);
  return { graph, tests: longTests(graph) };
}
