import type { Command } from 'commander';
import { type Diagnosis, isFailure } from '../../common/api/health/findings.ts';
import { CliError } from '../base/cli-error.ts';
import { type Context, print } from '../output/context.ts';
import { diagnosisLines } from '../output/objects/findings.ts';

interface WhyFlags {
  format?: string;
  tail: string;
  type?: string;
}

export function register(program: Command, context: Context): void {
  program
    .command('why')
    .description(
      'Explain what is wrong with a service, task, node, stack or host, or with the whole swarm',
    )
    .argument(
      '[service|task|node|stack|host]',
      'name or ID; a task also as SERVICE.SLOT, a host also as HOST/PATH or a URL (default: everything)',
    )
    .option('--format <format>', 'output format: "json" prints the structured findings')
    .option('-n, --tail <lines>', 'number of log lines to quote per failed task', '5')
    .option(
      '--type <type>',
      'type of the object, if its name is ambiguous: service, task, node, stack or host',
    )
    .action((object: string | undefined, flags: WhyFlags) => why(context, object, flags));
}

/** Exits with 1 if a finding is an error, or a service that is not just starting does not serve. */
async function why(
  context: Context,
  object: string | undefined,
  { format, tail, type }: WhyFlags,
): Promise<void> {
  if (format !== undefined && format !== 'json') {
    throw new CliError(`unsupported format "${format}": this command supports only "json"`);
  }
  if (object === '') throw new CliError('the name is empty: omit it to check the whole swarm');
  const diagnosis = await context.api.get<Diagnosis>('/findings', { object, type, tail, probe: 1 });
  if (diagnosis.findings.some(isFailure)) context.exit.code = 1;
  print(
    context,
    format ? JSON.stringify(diagnosis) : diagnosisLines(diagnosis, Date.now()).join('\n'),
  );
}
