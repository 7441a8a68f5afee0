import type { Command } from 'commander';
import type { VolumePromotion } from '../../../common/api/data/volume-promotion.ts';
import { capitalize } from '../../../common/base/text.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { CliError } from '../../base/cli-error.ts';
import { askYesNo } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { watchSite } from '../../service/site.ts';
import { follow, type OperationKind } from '../follow/operations.ts';
import { slotsNamed, waitUntilResumed } from '../follow/slots.ts';

interface PromoteFlags {
  readonly cancel?: boolean;
  readonly detach?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
}

export function register(volume: Command, context: Context): void {
  volume
    .command('promote')
    .description('Replace a lost volume with its standby copy, and start its tasks there')
    .argument('<volume>', 'NAME')
    .option('--cancel', 'cancel a promotion that cannot complete')
    .option('-d, --detach', 'exit once the promotion has begun')
    .option('-f, --force', 'promote although the volume looks intact; its files are kept')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action((name: string, flags: PromoteFlags) => {
      if (!/^\w[^/]*$/.test(name))
        throw new CliError('specify the volume by its name, without a node');
      const path = `/volume-promotions/${encodeURIComponent(name)}`;
      return flags.cancel ? cancel(context, path) : promote(context, path, flags);
    });
}

async function promote(context: Context, path: string, flags: PromoteFlags): Promise<void> {
  const plan = await context.api.get<VolumePromotion>(`${path}/plan`, { force: flags.force });
  let begun = plan;
  if (plan.Phase === 'planned') {
    printPlan(context, plan);
    if (!flags.yes) {
      if (!context.input.isTTY)
        throw new CliError('a promotion requires confirmation: run it in a terminal, or add --yes');
      if (!(await askYesNo(context, 'Promote?'))) throw new CliError('Nothing was changed.');
    }
    begun = await context.api.post(`${path}/start`, {
      body: { NotBefore: plan.TakenAt, Force: flags.force },
    });
  }
  if (flags.detach) return;
  const confirmSite = await watchSite(context, { volume: plan.Volumes });
  const [ended] = await follow(context, promotionAt(path), [begun]);
  const { Phase, Error: reason, Volumes, Slots, From, To, Kept } = ended;
  if (Phase === 'failed') throw new CliError(`the promotion failed: ${reason}`);
  print(context, `Promoted ${Volumes.join(', ')} on ${To.Name}.`);
  if (Kept.length > 0)
    print(context, `${To.Name} keeps what was in the way as ${Kept.join(', ')}.`);
  if (From && From.ID !== To.ID)
    print(
      context,
      `Any copy on ${From.Name} is kept until you run: swarmctl volume rm ${Volumes.map((name) => `${From.Name}/${name}`).join(' ')}`,
    );
  if (plan.Warnings.length > 0 && Slots.length > 0)
    throw new CliError(
      `the data is promoted, but its tasks cannot start yet: see "swarmctl why ${Slots[0]}"`,
    );
  const resumption = { slots: slotsNamed(Slots), outcome: 'in place' };
  await waitUntilResumed(context, resumption, { isBrief: true });
  await confirmSite({ done: 'the data is in place', isRepair: true });
}

function printPlan(context: Context, plan: VolumePromotion): void {
  const { Reason, Volumes, To, TakenAt, AgeSeconds, Warnings, DataWarnings = [] } = plan;
  print(context, `${capitalize(Reason)}.`);
  print(
    context,
    `The standby copy of ${Volumes.join(', ')} on ${To.Name} was taken at ${TakenAt}.`,
  );
  print(
    context,
    `Promoting it loses all writes of the last ${formatDuration(AgeSeconds * 1_000)}.`,
  );
  if (plan.HomeIsDown && plan.From)
    print(
      context,
      `Power ${plan.From.Name} off first. If it is only cut off, it still accepts writes from its own clients, and they are lost too.`,
    );
  for (const warning of [...Warnings, ...DataWarnings]) context.err.write(`Warning: ${warning}\n`);
}

function promotionAt(path: string): OperationKind<VolumePromotion> {
  return {
    pathOf: () => path,
    hasEnded: ({ Phase }) => Phase === 'completed' || Phase === 'failed',
    progressOf: ({ Error: error, Volumes }) => {
      const [problem] = error.split('\n');
      const cancel = `to give up: swarmctl volume promote --cancel ${Volumes[0]}`;
      return problem ? [`retrying: ${problem}`, cancel] : [];
    },
    resumeHint: () => 'The promotion continues. Repeat the command on any manager to follow it.',
  };
}

async function cancel(context: Context, path: string): Promise<void> {
  const { Volumes } = await context.api.post<VolumePromotion>(`${path}/cancel`);
  print(context, `Cancelled the promotion of ${Volumes.join(', ')}.`);
}
