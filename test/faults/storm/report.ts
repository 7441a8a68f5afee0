import { FAULT_TABLE } from './faults.ts';
import { FAULTS, type FaultKind } from './plan.ts';
import type { RoundResult } from './storm.ts';

const NAME_WIDTH = Math.max(...FAULTS.map((name) => name.length)) + 2;

/** What the words of rounds and summary mean. */
export const LEGEND = `others: the longest time in which all / some new connections failed at nodes not struck
struck: the same at those that were, since the fault was over
whole after: from the end of the fault until nothing differed any more`;

/** One line for each fault there is. */
export function faultList(): string {
  return FAULTS.map((name) => `  ${name.padEnd(NAME_WIDTH)}${FAULT_TABLE[name].what}`).join('\n');
}

/** A line for a round, and below it what went wrong on nodes that were not struck. */
export function describeRound(n: number, result: RoundResult): string {
  const { round, healthy, healthyTrouble, struck, wholeAfterMs } = result;
  const lasts = round.strikes.some(({ kind }) => FAULT_TABLE[kind].mend);
  const what = round.strikes.map(({ kind, host }) => `${kind} ${host}`).join(' + ');
  const held = lasts ? ` for ${seconds(round.holdMs)}` : '';
  const trouble = healthyTrouble.what ? `\n     ${healthy.what || healthyTrouble.what}` : '';
  return [
    `${String(n).padStart(3)}  ${(what + held).padEnd(54)}`,
    `others ${seconds(healthy.ms)} / ${seconds(healthyTrouble.ms)}`,
    `struck ${seconds(struck.ms)}`,
    `whole after ${seconds(wholeAfterMs)}${trouble}`,
  ].join('  ');
}

/** The longest of each kind of fault; rounds with two are told apart. */
export function summary(results: readonly RoundResult[]): string {
  const groups = new Map<string, RoundResult[]>();
  for (const result of results) {
    const { strikes } = result.round;
    const name = strikes.length === 1 ? strikes[0]!.kind : 'two at once';
    groups.set(name, [...(groups.get(name) ?? []), result]);
  }
  const order = (name: string) => FAULTS.indexOf(name as FaultKind) >>> 0;
  const rows = [...groups]
    .sort(([a], [b]) => order(a) - order(b))
    .map(([name, group]) => {
      const worst = (of: (result: RoundResult) => number) => seconds(Math.max(...group.map(of)));
      return [
        name,
        String(group.length),
        worst(({ healthy }) => healthy.ms),
        worst(({ healthyTrouble }) => healthyTrouble.ms),
        worst(({ struck }) => struck.ms),
        worst(({ wholeAfterMs }) => wholeAfterMs),
      ];
    });
  const head = ['fault', 'rounds', 'others: all fail', 'some fail', 'struck', 'whole after'];
  return [
    'The longest times of each fault:',
    ...[head, ...rows].map((row) =>
      row
        .map((cell, i) => (i === 0 ? cell.padEnd(NAME_WIDTH) : cell.padStart(head[i]!.length)))
        .join('  '),
    ),
  ].join('\n');
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
