import { abbreviate } from '../../../common/base/abbreviate.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { RESPONSE_LIMITS } from '../../../common/limits/http.ts';
import type { Api } from '../../bench/support/api.ts';
import { Lab } from '../../e2e/lab.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { cpuTimes, peakRss, raftTerm } from './daemons.ts';
import { type Extreme, type Field, fieldsOf, merged, type Parts, withValue } from './mutations.ts';
import { type Route, routesOf } from './routes.ts';
import { encode, type Sample } from './sample.ts';
import { Stage, type Target } from './stage.ts';

const REFUSAL_CPU_MAX_MS = 1_000;
/** Catches a refusal that waits instead of working. Generous, since the machine may be busy. */
const REFUSAL_TIMEOUT_MS = 15_000;
const REQUEST_TIMEOUT_MS = 120_000;
const RSS_MAX_BYTES = 2 ** 30;

export interface RunOptions {
  readonly seed: number;
  /** How many extreme values each field gets; all of them, heavy ones too, if undefined. */
  readonly valuesPerField?: number | undefined;
  /** Runs only every Nth case. */
  readonly every?: number;
  /** Selects cases by their names. */
  readonly match?: RegExp | undefined;
  readonly log?: (line: string) => void;
}

export interface Report {
  accepted: number;
  refused: number;
  slowestRefusalMs: number;
  peakRssBytes: number;
  readonly violations: string[];
}

interface Case {
  readonly name: string;
  readonly route: Route;
  readonly sample: Sample;
  readonly field: Field;
  readonly extreme: Extreme;
  /** Of its own, so that the case is the same when it is run alone. */
  readonly random: Random;
}

/** Sends extreme values to real daemons, one field at a time, and reports what broke the rules. */
export async function runExtremes(options: RunOptions): Promise<Report> {
  const lab = await Lab.up({ managers: 3, workers: 1 });
  const stage = new Stage(lab);
  const report: Report = {
    accepted: 0,
    refused: 0,
    slowestRefusalMs: 0,
    peakRssBytes: 0,
    violations: [],
  };
  try {
    await stage.prepare();
    let term = await raftTerm(stage.leader);
    for (const one of casesOf(routesOf(stage.fixtures), options)) {
      const start = performance.now();
      const { outcome, problems } = await play(stage, one, report).catch((error) => ({
        outcome: 'failed',
        problems: [errorMessage(error)],
      }));
      const [termBefore, rssBefore] = [term, report.peakRssBytes];
      term = await raftTerm(stage.leader);
      report.peakRssBytes = peakRss(lab);
      if (term !== termBefore) problems.push('there was an election');
      if (report.peakRssBytes > Math.max(RSS_MAX_BYTES, rssBefore)) {
        problems.push(`a daemon grew to ${report.peakRssBytes} bytes`);
      }
      const violations = problems.map((problem) => `${one.name}: ${abbreviate(problem, 400)}`);
      report.violations.push(...violations);
      options.log?.(`${Math.round(performance.now() - start)} ms ${one.name}: ${outcome}`);
      for (const violation of violations) options.log?.(`VIOLATION ${violation}`);
    }
    return report;
  } finally {
    stage.close();
    await lab.down();
  }
}

function casesOf(
  routes: readonly Route[],
  { seed, valuesPerField, every = 1, match }: RunOptions,
): Case[] {
  const random = seededRandom(seed);
  const chosen = (extremes: readonly Extreme[]) => {
    if (valuesPerField === undefined) return extremes;
    const light = extremes.filter(({ isHeavy }) => !isHeavy);
    return Array.from({ length: valuesPerField }).flatMap(() =>
      light.splice(randomInt(random, 0, Math.max(light.length - 1, 0)), 1),
    );
  };
  const cases = routes.flatMap((route) =>
    route.samples.flatMap((sample) =>
      fieldsOf({ query: sample.query, headers: sample.headers, body: sample.body }).flatMap(
        (field) =>
          chosen(field.extremes).map((extreme) => ({
            name: `${route.path} ${field.path.join('.')} = ${extreme.name}`,
            ...{ route, sample, field, extreme },
            random: seededRandom(randomInt(random, 0, 2 ** 31)),
          })),
      ),
    ),
  );
  return cases.filter(({ name }, i) => i % every === 0 && (match?.test(name) ?? true));
}

async function play(stage: Stage, { route, sample, field, extreme, random }: Case, report: Report) {
  const valid = [sample.context ?? {}, sample].reduce<Parts>(merged, route.base);
  const target = await stage.target(route.path, valid);
  const parts = withValue(merged(target.parts ?? {}, valid), field.path, extreme.make());
  const apis = sample.isForCluster ? [stage.cluster] : target.apis;
  const api = apis[randomInt(random, 0, apis.length - 1)] as Api;
  let answer = await timed(stage, api, target, parts);
  // Earlier requests may still keep the daemons busy; a refusal can be repeated.
  if (answer.status >= 400 && answer.isSlow) answer = await timed(stage, api, target, parts);
  const { status, body, cpuMs, isSlow, wallMs } = answer;
  if (status < 400) {
    report.accepted++;
    await target.settle(body, sample);
    return { outcome: String(status), problems: [] };
  }
  report.refused++;
  report.slowestRefusalMs = Math.max(report.slowestRefusalMs, cpuMs);
  const { message = '' } = body;
  const problems = [
    ...(isSlow ? [`refused after ${cpuMs} ms of CPU, ${wallMs} ms in all`] : []),
    ...(isFault(status, message) ? [`${status} ${message}`] : []),
    ...(message === '' ? [`${status} without a message`] : []),
    // A message and a hint.
    ...(message.length > 2 * RESPONSE_LIMITS.errorMessage.max + 1
      ? ['the message is too long']
      : []),
  ];
  return { outcome: `${status} ${JSON.stringify(abbreviate(message, 200))}`, problems };
}

/** 501 is a refusal, and so are the two conditions for which Docker's clients expect a 5xx. */
function isFault(status: number, message: string): boolean {
  return (
    status >= 500 && status !== 501 && !/update out of sequence|No connection to/.test(message)
  );
}

async function timed({ lab }: Stage, api: Api, { path, archive }: Target, parts: Parts) {
  const { url, headers } = encode(path, parts);
  const body = archive ?? Buffer.from(parts.body ? JSON.stringify(parts.body) : '');
  const [cpuBefore, start] = [cpuTimes(lab), performance.now()];
  const answer = await api.send('POST', url, { body, headers, timeoutMs: REQUEST_TIMEOUT_MS });
  const wallMs = Math.round(performance.now() - start);
  const cpuMs = Math.max(...cpuTimes(lab).map((time, index) => time - (cpuBefore[index] ?? 0)));
  const isSlow = cpuMs > REFUSAL_CPU_MAX_MS || wallMs > REFUSAL_TIMEOUT_MS;
  return {
    status: answer.status,
    body: answer.body as Record<string, string>,
    cpuMs,
    wallMs,
    isSlow,
  };
}
