import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import type { ServiceObject, TaskObject } from '../../common/api/docker/objects.ts';
import type { JobObject } from '../../common/api/workloads/jobs.ts';
import { CRON_LABELS } from '../../common/formats/cron/labels.ts';
import { CliError } from '../base/cli-error.ts';
import { ApiError, filtersQuery } from '../client/client.ts';
import type { LogsFlags } from '../monitor/logs/print-logs.ts';
import { serviceLogs } from '../monitor/logs/service-logs.ts';
import { parseCount } from '../options/parse.ts';
import { type Context, forEachName, print } from '../output/context.ts';
import { naturalCompare } from '../output/human.ts';
import { LIST_FORMAT, type ListOptions, printList } from '../output/list.ts';
import { JOB_COLUMNS, lastRunOf, runColumns } from '../output/objects/job-list.ts';
import { fetchJob } from '../service/progress/jobs.ts';
import { StartWatch } from '../service/progress/start-watch.ts';

const POLL_MS = 200;

export function register(program: Command, context: Context): void {
  const job = program.command('job').description('Manage jobs and cron jobs');
  job
    .command('ls')
    .alias('list')
    .description('List jobs with their schedules and last runs')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action((flags: ListOptions) => list(context, flags));
  job
    .command('run')
    .description('Run a job now and wait for it; exits with 1 unless the run succeeds')
    .argument('<job>')
    .option('-d, --detach', 'print the number of the run and return without waiting')
    .action((name: string, flags) => run(context, name, flags));
  job
    .command('history')
    .description('List the runs of a job, including skipped ones, newest first')
    .argument('<job>')
    .option(...LIST_FORMAT)
    .action(async (name: string, flags: ListOptions) => {
      const found = await fetchJob(context, name);
      printList(context, found.Runs, runColumns(found), flags, (each) => `${each.Number}`);
    });
  job
    .command('logs')
    .description('Print the logs of one run of a job, task by task')
    .argument('<job>')
    .argument('[run]', 'number of the run; defaults to the latest', parseCount)
    .option('--raw', 'print log lines without prefixes')
    .option('-n, --tail <lines>', 'number of most recent lines to print per task', 'all')
    .option('-t, --timestamps', 'prefix each line with its timestamp')
    .action((name: string, number: number | undefined, flags: LogsFlags) =>
      runLogs(context, name, number, flags),
    );
  job
    .command('suspend')
    .description('Skip the scheduled runs of cron jobs; active runs continue')
    .argument('<job...>')
    .action((names: string[]) => setSuspended(context, names, true));
  job
    .command('resume')
    .description('Resume suspended cron jobs at their next scheduled time')
    .argument('<job...>')
    .action((names: string[]) => setSuspended(context, names, false));
}

async function list(context: Context, flags: ListOptions): Promise<void> {
  const jobs = await context.api.get<JobObject[]>('/jobs');
  jobs.sort((a, b) => naturalCompare(a.Name, b.Name));
  printList(context, jobs, JOB_COLUMNS, flags, ({ ID }) => ID);
  for (const { Name, Cron } of jobs) {
    if (Cron?.Warning) context.err.write(`WARNING: job ${Name}: ${Cron.Warning}\n`);
  }
}

async function run(context: Context, name: string, flags: { detach?: boolean }): Promise<void> {
  const path = `/jobs/${encodeURIComponent(name)}/run`;
  const { ID, Number: number } = await context.api.post<{ ID: string; Number: number }>(path, {});
  if (flags.detach) return print(context, `${number}`);
  const subject = `run ${number} of ${name}`;
  print(context, `${subject} started`);
  const watch = new StartWatch(context.api, ID, performance.now());
  let shown: string | undefined;
  for (;;) {
    await delay(POLL_MS);
    const job = await fetchJob(context, ID).catch((error) => {
      // The run outlives a leader election, so the wait does too.
      if (error instanceof ApiError && error.code === 'SWM_NO_LEADER') return undefined;
      throw error;
    });
    if (!job) continue;
    const found = job.Runs.find((each) => each.Number === number);
    if (!found) throw new CliError(`${subject} is no longer in the history`);
    if (found.State === 'succeeded') return print(context, `${subject} succeeded`);
    if (found.State !== 'running') {
      const hint = `Its output: swarmctl job logs ${name} ${number}`;
      throw new CliError(`${subject} ${found.State}: ${found.Message}\n${hint}`);
    }
    const reason = (await watch.check(performance.now())) ?? shown;
    if (reason !== shown) context.err.write(`${reason}\n`);
    shown = reason;
  }
}

async function runLogs(
  context: Context,
  name: string,
  wanted: number | undefined,
  flags: LogsFlags,
): Promise<void> {
  const job = await fetchJob(context, name);
  const number = wanted ?? lastRunOf(job)?.Number;
  if (number === undefined) throw new CliError(`job ${name} has not run yet`);
  if (!job.Runs.some((each) => each.Number === number)) {
    throw new CliError(`job ${name} has no run ${number}: see "swarmctl job history ${name}"`);
  }
  const tasks = await context.api.get<TaskObject[]>('/tasks', filtersQuery([`service=${job.ID}`]));
  const ids = tasks
    .filter(
      (task) => task.JobIteration?.Index === number && task.Status.ContainerStatus?.ContainerID,
    )
    .sort((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt))
    .map(({ ID }) => ID);
  if (ids.length === 0) context.err.write(`run ${number} of ${name} has started no container\n`);
  const prefixed = { ...flags, resolve: true, taskIds: true, trunc: true };
  await forEachName(context, ids, (id) => serviceLogs(context, id, prefixed));
}

function setSuspended(context: Context, names: readonly string[], value: boolean): Promise<void> {
  return forEachName(context, names, async (name) => {
    const { ID, Cron } = await fetchJob(context, name);
    if (!Cron) throw new CliError(`job ${name} has no schedule`);
    if (Cron.Suspended !== value) {
      const { Spec, Version } = await context.api.get<ServiceObject>(`/services/${ID}`);
      await context.api.post(`/services/${ID}/update`, {
        query: { version: Version.Index, registryAuthFrom: 'spec' },
        body: { ...Spec, Labels: { ...Spec.Labels, [CRON_LABELS.suspend]: `${value}` } },
      });
    }
    print(context, name);
  });
}
