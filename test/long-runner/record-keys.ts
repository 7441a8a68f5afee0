import { createHash } from 'node:crypto';
import type { LongTest } from './long-tests.ts';
import { isProduct, type SourceGraph } from './source-graph.ts';

/** With one of these, a file runs only in part, or tests other code than the checkout's. */
const UNRECORDED = [
  'SWARM_MISHAPS',
  'SWARM_LAB_DAEMON',
  'SWARM_LAB_PREPARED',
  'SWARM_PACKAGE',
  'SWARM_TEST_CHECKOUT',
  'SWARM_TEST_RELEASE',
];
const TEST_FILTER = /--test-(name-pattern|skip-pattern|only)/;
/** These differ between shells, and do not change what is tested. */
const INCIDENTAL = /^(PATH|HOME|TERM|INIT_CWD|SWARM_LAB|SWARM_LAB_DIR)$/;
const VARIABLE = /(?<=process\.env(?:\.|\['))\w+/g;

export interface Conditions {
  readonly env: NodeJS.ProcessEnv;
  /** Describes the kernel, Node.js and the user, which decide what a test can do. */
  readonly platform: string;
}

/** The variable or Node.js option that makes a run's results useless to the record. */
export function whyUnrecorded(
  env: NodeJS.ProcessEnv,
  execArgv: readonly string[],
): string | undefined {
  const options = [env['NODE_OPTIONS'], ...execArgv].join(' ');
  return UNRECORDED.find((name) => env[name]) ?? TEST_FILTER.exec(options)?.[0];
}

/** Returns a function that digests all that decides a test's result. */
export function recordKeys(
  graph: SourceGraph,
  { env, platform }: Conditions,
): (test: LongTest) => string {
  const digests = new Map<string, string>();
  const contentOf = (path: string) => {
    if (!digests.has(path)) digests.set(path, digest([path, graph.text(path)]));
    return digests.get(path);
  };
  const product = digest(graph.files.filter(isProduct).map(contentOf));
  return ({ file, inputs }) => {
    const own = [...inputs].filter((path) => !isProduct(path)).sort();
    const read = new Set(own.flatMap((path) => graph.text(path).match(VARIABLE) ?? []));
    const variables = Object.entries(env)
      .filter(([name]) => /^(SWARM|NODE_OPTIONS$)/.test(name) || read.has(name))
      .filter(([name]) => !INCIDENTAL.test(name))
      .sort();
    return digest([file, product, own.map(contentOf), variables, platform]);
  };
}

/** A file that was written, created or deleted between two listings, and matters to the test. */
export function changedInput(
  { inputs }: LongTest,
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): string | undefined {
  return [...before.keys(), ...after.keys()].find(
    (path) => before.get(path) !== after.get(path) && (isProduct(path) || inputs.has(path)),
  );
}

function digest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}
