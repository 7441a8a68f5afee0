/**
 * `npm run check -- defaults`: compares what a default container may do with one of Docker, and fails when ours
 * may do more. Needs root. `--all` shows every row.
 * DOCKER_SECCOMP=<file> has Docker use another seccomp profile, such as that of a newer version.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { hostFeatures } from '../../../worker/runtime/host.ts';
import { upOurs } from '../../bench/support/ours.ts';
import { upPeer } from '../../bench/support/peer.ts';
import { OURS } from '../../bench/support/programs.ts';
import type { SwarmUnderTest } from '../../bench/support/swarm.ts';
import { compare, type Fact, type Row } from './compare.ts';
import { examine, type Findings } from './default-container.ts';
import { allowedCalls, samplesOf } from './system-calls.ts';
import { table } from './table.ts';

const { values } = parseArgs({ options: { all: { type: 'boolean', default: false } } });

const profile = process.env['DOCKER_SECCOMP'];
const options = profile ? [`seccomp=${readFileSync(profile, 'utf8')}`] : [];
const theirs = await examineAndLeave(await upPeer(1, 0), options);
const ours = await examineAndLeave(await upOurs(OURS, 1, 0), []);

const machine = await hostFeatures();
const samples = samplesOf(ours.filter, theirs.filter);
const rows = compare(factsOf(ours), factsOf(theirs));
console.log(table(rows, values).join('\n'));
const weaker = rows.filter(isWeaker).length;
console.log(
  weaker > 0 ? `\nours is weaker in ${weaker} of ${rows.length}` : '\nours is never weaker',
);
process.exitCode = weaker > 0 ? 1 : 0;

async function examineAndLeave(swarm: SwarmUnderTest, securityOpt: string[]): Promise<Findings> {
  try {
    return await examine(swarm, securityOpt);
  } finally {
    await swarm.down();
  }
}

function factsOf({ facts, filter }: Findings): Fact[] {
  const calls = allowedCalls(filter, samples, machine).map(({ family, call, freedoms }) => ({
    topic: `system calls of ${family}`,
    item: call,
    freedom: freedoms,
  }));
  return [...facts, ...calls];
}

function isWeaker({ verdict }: Row): boolean {
  return verdict === 'weaker';
}
