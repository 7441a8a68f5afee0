// One round of the leader's requests to the routes of a site.

import { RELEASES_FEATURE_LEVEL } from '../../../common/api/workloads/releases.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { SiteAnswer } from '../../../proto/gen/swarm/stacks.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { entryStatus } from '../../model/routes/entry-status.ts';
import { isWaiting } from '../../model/routes/handovers.ts';
import type { ServiceRoute } from '../../model/routes/hosts.ts';
import { claimOf } from '../../model/routes/hosts.ts';
import { requestFailures } from '../../model/routes/request-failures.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import { targetOfTask } from '../../model/routes/task-targets.ts';
import { servingOf } from '../../model/serving.ts';
import type { ReadTx, Store } from '../../store/types.ts';
import { probedRoutes, subjectOf } from '../../workloads/response-checks/comparisons.ts';
import type { Answer, Ask, SendProbe, Subject } from '../../workloads/response-checks/probe.ts';
import { GRADES, probe, probeName, rankOf } from '../../workloads/response-checks/probe.ts';

export interface SiteComponents {
  readonly store: Store;
  readonly clock: Clock;
  /** Without it, no route is asked. */
  readonly sendProbe?: SendProbe | undefined;
}

interface Round {
  /** Of a route's samples. A baseline takes the best, so that a background error excuses no release. */
  readonly keeps: 'best' | 'worst';
  readonly timeoutMs?: number;
  readonly slots?: Semaphore;
}

/** Load balancers take turns, so several requests reach several tasks of each tier. */
const SAMPLES = 4;
/** A slow page is requested only once. */
const SAMPLING_MS = 200;
const OTHER_PROTOCOL_TIMEOUT_MS = 1_000;
const LATE = new Error('timeout');

/** The routes that are meant to answer now. A sleeping service is not woken. */
export function siteRoutes(tx: ReadTx, services: readonly Service[]): ServiceRoute[] {
  const routes: ServiceRoute[] = [];
  for (const service of services) {
    if (routes.length >= ROUTE_LIMITS.siteRoutes.max) break;
    if (!newResponseCheck(service) || servingOf(tx, service).serves === undefined) continue;
    const own = probedRoutes(service).map((route) => ({ route, service }));
    routes.push(...own.filter((one) => !isWaiting(claimOf(one))));
  }
  const isSupported = routes.length > 0 && supportsLevel(tx, RELEASES_FEATURE_LEVEL);
  return isSupported ? routes.slice(0, ROUTE_LIMITS.siteRoutes.max) : [];
}

/** A route whose tasks the leader cannot reach has no answer: that says nothing about the application. */
export async function askSite(
  components: SiteComponents,
  routes: readonly ServiceRoute[],
  round: Round,
): Promise<SiteAnswer[]> {
  const { store, clock, sendProbe } = components;
  if (!sendProbe) return [];
  const {
    slots = new Semaphore(ROUTE_LIMITS.probes.max),
    timeoutMs = ROUTE_LIMITS.probeTimeout.max * 1_000,
  } = round;
  const deadline = clock.monotonic() + timeoutMs;
  const askRoute = async (served: ServiceRoute): Promise<SiteAnswer[]> => {
    // Other routes have used up its time.
    if (deadline - clock.monotonic() < timeoutMs / 2) return [];
    const subjects = store.view((tx) => subjectsOf(tx, served));
    const ask: Ask = (subject) => askWithin(components, subject, deadline - clock.monotonic());
    const answer = await sample(clock, ask, subjects, round);
    if (!answer) return [];
    const { grade, text, limit } = answer;
    return [
      {
        serviceId: served.service.id,
        route: probeName(served.route),
        grade,
        text,
        ...(limit && { mayBeStarting: true }),
      },
    ];
  };
  return (await Promise.all(routes.map((served) => slots.run(() => askRoute(served))))).flat();
}

/** With what entry nodes report, since clients request other paths than the probe. */
export function withClientAnswers(tx: ReadTx, answers: readonly SiteAnswer[]): SiteAnswer[] {
  if (answers.length === 0) return [];
  const entry = entryStatus(tx);
  return answers.map((answer) => {
    const served = answer.grade < GRADES.broken && routeOfAnswer(tx, answer);
    const failures = served ? requestFailures(tx, entry, served) : undefined;
    if (!failures?.isDown || failures.response === answer.text) return answer;
    const { response: text } = failures;
    const mayBeStarting = Number(text) >= 502 && Number(text) <= 504;
    return { ...answer, grade: GRADES.broken, text, mayBeStarting, isOfClients: true };
  });
}

/** A TLS server answers plain HTTP with 400 or not at all, and a plain one fails the handshake. */
export async function withSpokenProtocol(
  components: SiteComponents,
  answer: SiteAnswer,
): Promise<SiteAnswer> {
  const isSuspect = answer.text === '400' || !(Number(answer.text) || answer.mayBeStarting);
  const [subject] = components.store.view((tx) => {
    const served = isSuspect && routeOfAnswer(tx, answer);
    return served ? subjectsOf(tx, served) : [];
  });
  if (!subject) return answer;
  const protocol = subject.target.protocol === 'https' ? 'http' : 'https';
  const target = { ...subject.target, protocol };
  const other = await askWithin(components, { ...subject, target }, OTHER_PROTOCOL_TIMEOUT_MS);
  return other !== 'unreachable' && rankOf(other) <= GRADES.missing
    ? { ...answer, protocol }
    : answer;
}

export function routeOfAnswer(tx: ReadTx, answer: SiteAnswer): ServiceRoute | undefined {
  const service = tx.get('service', answer.serviceId);
  const route = service && probedRoutes(service).find((one) => probeName(one) === answer.route);
  return service && route && { route, service };
}

function subjectsOf(tx: ReadTx, served: ServiceRoute): Subject[] {
  const subjects: Subject[] = [];
  for (const task of servingOf(tx, served.service).tasks) {
    const subject = !task.canary && subjectOf(task, served.route, targetOfTask(served, task));
    if (subject && subjects.push(subject) === SAMPLES) break;
  }
  return subjects;
}

async function sample(
  clock: Clock,
  ask: Ask,
  subjects: readonly Subject[],
  { keeps }: Round,
): Promise<Answer | undefined> {
  if (subjects.length === 0)
    return { grade: GRADES.broken, text: 'no ready task', limit: 'starting' };
  const answers: Answer[] = [];
  const until = clock.monotonic() + SAMPLING_MS;
  for (let index = 0; index < SAMPLES && clock.monotonic() < until; index++) {
    const answer = await ask(subjects[index % subjects.length] as Subject);
    if (answer === 'unreachable') continue;
    answers.push(answer);
    if (keeps === 'best' && answer.grade === GRADES.fine) break;
  }
  return answers.sort((a, b) => rankOf(a) - rankOf(b)).at(keeps === 'best' ? 0 : -1);
}

async function askWithin(
  { clock, sendProbe }: SiteComponents,
  subject: Subject,
  ms: number,
): ReturnType<Ask> {
  if (!sendProbe) return 'unreachable';
  try {
    return await within(clock, { ms, late: () => LATE }, (signal) =>
      probe((request) => sendProbe(request, signal), subject),
    );
  } catch (error) {
    if (error !== LATE) throw error;
    return { grade: GRADES.broken, text: 'no response', limit: 'starting' };
  }
}
