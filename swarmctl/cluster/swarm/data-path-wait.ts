import { setTimeout as delay } from 'node:timers/promises';
import type { DataPathStatus } from '../../../common/api/cluster/data-path.ts';
import type { Swarm } from '../../../common/api/docker/objects.ts';
import { DATA_PATH_LIMITS } from '../../../common/limits/data-path.ts';
import { CliError } from '../../base/cli-error.ts';
import { type Context, print } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';
import { isTransient } from './root-progress.ts';

const POLL_MS = 500;
const STALL_POLLS = (DATA_PATH_LIMITS.stall.max * 1_000) / POLL_MS;
const NODES_SHOWN = 5;

/** Waits until every node has the data path of the spec. Throws if the switch stalls. */
export async function waitForDataPath(context: Context): Promise<void> {
  const screen = new Lines(context, {});
  let status: DataPathStatus | undefined;
  let progress = '';
  for (let polls = 0; polls < STALL_POLLS; polls++) {
    try {
      status = (await context.api.get<Swarm>('/swarm')).DataPathStatus;
      if (!status?.Waiting) return status && print(context, effectOf(status));
      const step = `filter: ${status.Filter}, encryption: ${status.Encryption}`;
      screen.show([`switching the data path (${step})`]);
      if (progress !== `${step} ${status.Waiting.length}`) polls = 0;
      progress = `${step} ${status.Waiting.length}`;
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
    await delay(POLL_MS);
  }
  const causes = status?.Waiting?.slice(0, NODES_SHOWN).map(({ Message }) => `  ${Message}`) ?? [];
  throw new CliError(
    [
      'the switch of the data path is held up:',
      ...causes,
      'Traffic keeps flowing as before, and the switch continues once that is resolved. ' +
        'To cancel it, set the former value again.',
    ].join('\n'),
  );
}

function effectOf({ Encryption, Filter }: DataPathStatus): string {
  if (Encryption === 'on') return 'All overlay traffic between nodes is encrypted.';
  const verb = Filter === 'enforce' ? 'drop' : 'accept, and report,';
  return `Nodes ${verb} VXLAN from non-members. Only networks with --opt encrypted are encrypted.`;
}
