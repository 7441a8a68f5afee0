/**
 * Records Docker Compose's answers in expected.json:
 * `node --import tsx test/unit/swarmctl/compose/oracle/record.ts [PATH_OF_DOCKER_COMPOSE]`.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import {
  type Case,
  canonicalJson,
  DIRECTORY,
  digests,
  ownCases,
  REFUSED,
  recordedAnswers,
  type Sample,
  samples,
} from './cases.ts';

const program = process.argv[2] ?? 'docker-compose';

/** Undefined if Compose refuses the project. */
function compose(args: string[], cwd: string, env: object = {}, input = ''): string | undefined {
  const variables = { HOME: '/home/user', PATH: process.env.PATH, ...env };
  const result = spawnSync(program, args, { cwd, env: variables, input, encoding: 'utf8' });
  if (result.error) throw result.error;
  return result.status === 0 ? result.stdout : undefined;
}

function answerCase({ files, options }: Case): unknown {
  const root = mkdtempSync(join(tmpdir(), 'compose-'));
  try {
    const cwd = join(root, 'app', options.cwd ?? '');
    mkdirSync(cwd, { recursive: true });
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, 'app', name)), { recursive: true });
      writeFileSync(join(root, 'app', name), text);
    }
    const flag = (name: string, values: string | readonly string[] = []) =>
      [values].flat().flatMap((value) => [name, value]);
    const args = [
      ...flag('--file', options.files),
      ...flag('--env-file', options.envFiles),
      ...flag('--profile', options.profiles),
      ...flag('--project-directory', options.directory),
      ...flag('--project-name', options.name),
      ...['config', '--format', 'json', ...(options.services ?? [])],
    ];
    const json = compose(args, cwd, options.env);
    return json ? JSON.parse(json.replaceAll(root, '')) : REFUSED;
  } finally {
    rmSync(root, { recursive: true });
  }
}

function answerSample({ cwd, file, stdin }: Sample): unknown {
  const json = compose(['--file', file, 'config', '--format', 'json'], cwd, {}, stdin);
  return json ? digests(json) : REFUSED;
}

/** One line for each answer keeps diffs readable. */
function section(answers: [string, unknown][]): string {
  const lines = answers.map(
    ([name, answer]) => `${JSON.stringify(name)}: ${canonicalJson(answer)}`,
  );
  return `{\n${lines.join(',\n')}\n}`;
}

const version = JSON.stringify(compose(['version', '--short'], '.')?.trim());
const cases = section(ownCases().map((one) => [one.name, answerCase(one)]));
const sampled = section(
  samples().length > 0
    ? samples().map((sample) => [sample.name, answerSample(sample)])
    : Object.entries(recordedAnswers().samples),
);
writeFileSync(
  join(DIRECTORY, 'expected.json'),
  `{"version": ${version},\n"cases": ${cases},\n"samples": ${sampled}}\n`,
);
