import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import type { ApiRoute } from '../../../common/api/routes.ts';
import type { ServiceMetrics } from '../../../common/api/workloads/service-metrics.ts';
import {
  type CanaryComparison,
  type CanaryStatus,
  isCanaryActive,
} from '../../../common/api/workloads/service-policies.ts';
import { shellWord } from '../../../common/base/text.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { isCanaryWaiting } from '../../../common/workloads/update-message.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery } from '../../client/client.ts';
import type { Context } from '../../output/context.ts';
import type { Lines } from '../../output/lines.ts';
import { comparisonTable, phaseText, verdictText } from '../../output/objects/canary.ts';
import { hasRoutes } from '../../output/objects/routes.ts';
import { escapeLine } from '../../output/text-output.ts';

export const CANARY_POLL_MS = 1_000;
/** A log gets the live figures this often in a step, but at most once in `LOG_PERIOD_MIN_MS`. */
const LOGS_PER_STEP = 6;
const LOG_PERIOD_MIN_MS = 10_000;

/** Follows the canary of one service for a command that waits. */
export class CanaryWatch {
  readonly #context: Context;
  readonly #screen: Lines;
  readonly #isOwn: (status: CanaryStatus) => boolean;
  #status: CanaryStatus | undefined;
  #name = '';
  #loggedPeriod = '';

  /** `isOwn` selects a canary that has ended before the first poll. */
  constructor(context: Context, screen: Lines, isOwn: (status: CanaryStatus) => boolean) {
    this.#context = context;
    this.#screen = screen;
    this.#isOwn = isOwn;
  }

  get phase(): CanaryStatus['Phase'] | undefined {
    return this.#status?.Phase;
  }

  /** Prints new verdicts. Returns the live lines while the canary is active. */
  async next(service: ServiceObject): Promise<string[] | undefined> {
    const [known, status] = [this.#status, service.CanaryStatus];
    if (!status || (known && !isCanaryActive(known))) return undefined;
    if (!known && !isCanaryActive(status) && !this.#isOwn(status)) return undefined;
    if (known && known.ID !== status.ID) {
      this.#status = {
        ...known,
        Phase: 'cancelled',
        Message: 'another update replaced its canary',
      };
      return undefined;
    }
    this.#status = status;
    this.#name = service.Spec.Name;
    this.#printVerdicts(status, known?.Results.length ?? 0);
    const heading = this.#line(phaseText(status));
    // A step that takes longer than its interval says why.
    const cause = isCanaryWaiting(status) ? [`  ${status.Message}`] : [];
    if (status.Phase === 'measuring' && cause.length === 0)
      return this.#liveLines(heading, service.ID, status);
    if (status.Phase === 'measuring' || status.Phase === 'starting') return [heading, ...cause];
    if (status.Phase === 'skipped') this.#warn(`${this.#name}: ${status.Message}`);
    else if (status.Phase !== known?.Phase) {
      const isAwaiting = status.Phase === 'awaiting_promotion';
      this.#screen.log([heading, ...(isAwaiting ? await this.#nextSteps(service, status) : [])]);
      // The command exits with 0, although the release is unfinished.
      if (isAwaiting && this.#screen.isQuiet) this.#warn(heading);
    }
    return isCanaryActive(status) ? [] : undefined;
  }

  /** The cause and both versions' figures; empty unless the canary has failed. */
  failureLines(): string[] {
    const status = this.#status;
    if (status?.Phase !== 'failed') return [];
    const result = status.Results.at(-1);
    if (result?.Verdict !== 'failed') return [escapeLine(status.Message)];
    const verdict = this.#line(verdictText(status, result, status.Results.length - 1));
    return [escapeLine(verdict), ...comparisonTable(result)];
  }

  throwIfCancelled(): void {
    if (this.#status?.Phase !== 'cancelled') return;
    throw new CliError(escapeLine(`service update did not complete: ${this.#status.Message}`));
  }

  /** A failure is left to the command's error. */
  #printVerdicts(status: CanaryStatus, printed: number): void {
    for (const [index, result] of status.Results.entries()) {
      if (index < printed || result.Verdict === 'failed') continue;
      const verdict = this.#line(verdictText(status, result, index));
      this.#screen.log([verdict, ...comparisonTable(result)]);
      if (this.#screen.isQuiet && result.Verdict === 'passed_by_health') this.#warn(verdict);
    }
  }

  async #liveLines(
    heading: string,
    id: string,
    { IntervalMs, Step }: CanaryStatus,
  ): Promise<string[]> {
    const live = this.#screen.isQuiet ? undefined : await this.#comparison(id);
    if (!live) return [heading];
    const seconds = Math.max(1, Math.round(live.DurationMs / 1_000));
    const elapsed = formatDuration(Math.min(IntervalMs, seconds * 1_000));
    const lines = [
      `${heading}, ${elapsed} of ${formatDuration(IntervalMs)}`,
      ...comparisonTable(live),
    ];
    if (this.#context.isTerminal)
      return [...lines, `  Ctrl-C detaches. To abort: swarmctl service rollback ${this.#name}`];
    const periodMs = Math.max(LOG_PERIOD_MIN_MS, IntervalMs / LOGS_PER_STEP);
    const period = `${Step}/${Math.floor(live.DurationMs / periodMs)}`;
    const isMidStep = live.DurationMs >= periodMs && live.DurationMs < IntervalMs;
    if (isMidStep && period !== this.#loggedPeriod) this.#screen.log(lines);
    this.#loggedPeriod = period;
    return [heading];
  }

  /** Only the leader has live figures, so a failover interrupts them. */
  async #comparison(id: string): Promise<CanaryComparison | undefined> {
    const metrics = this.#context.api.get<ServiceMetrics>(`/services/${id}/metrics`, { series: 0 });
    return (await metrics.catch(() => undefined))?.Comparison;
  }

  async #nextSteps(
    { ID, Spec, PreviousSpec }: ServiceObject,
    { Header }: CanaryStatus,
  ): Promise<string[]> {
    const routes = [Spec, PreviousSpec].every(hasRoutes)
      ? await this.#context.api
          .get<ApiRoute[]>('/routes', filtersQuery([`service=${ID}`]))
          .catch(() => [])
      : [];
    const url = routes.find(({ Port }) => Port > 0)?.URL;
    return [
      ...(url ? [`  Try it:     curl -H "${Header}: always" ${shellWord(url)}`] : []),
      `  Accept it:  swarmctl service promote ${Spec.Name}`,
      `  Reject it:  swarmctl service rollback ${Spec.Name}`,
    ];
  }

  #warn(text: string): void {
    this.#context.err.write(`WARNING: ${escapeLine(text)}\n`);
  }

  #line(text: string): string {
    return `canary of ${this.#name}: ${text}`;
  }
}
