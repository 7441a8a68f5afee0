import { seededRandom } from '../../support/seeded-random.ts';
import { type ContainerCommand, HOSTS, type HostChoice, type Step } from './steps.ts';

const COMMANDS: readonly ContainerCommand[] = [
  'start',
  'restart',
  'stop',
  'kill',
  'pause',
  'unpause',
  'rm',
];
const DELAYS_MS = [0, 50, 300, 1_000, 2_500];
const HOME = { homeOf: 'app_vol' };

/** Inserts commands on the containers of tasks. They have their own random stream, so a seed keeps its other steps. */
export function withContainerCommands(steps: readonly Step[], seed: number): Step[] {
  const random = seededRandom(Math.imul(seed, 0x85ebca6b));
  const pick = <T>(from: readonly T[]) => from[Math.floor(random.float() * from.length)] as T;
  const draw = (): Step => ({
    operation: {
      kind: 'container',
      // The commands that could add a writer are twice as likely.
      command: pick<ContainerCommand>([...COMMANDS, 'start', 'restart']),
      of: pick(['current', 'finished'] as const),
      host: pick<HostChoice>([HOME, HOME, pick(HOSTS)]),
    },
    delayMs: pick(DELAYS_MS),
  });
  return steps.flatMap((step) => [step, ...Array.from({ length: pick([0, 0, 0, 1, 3]) }, draw)]);
}

/** Every command on both kinds of task. The first kill leaves a finished one. */
export function everyContainerCommand(delayMs: number): Step[] {
  return ['kill' as const, ...COMMANDS].flatMap((command) =>
    (['finished', 'current'] as const).map((of) => ({
      operation: { kind: 'container', command, of, host: HOME },
      delayMs,
    })),
  );
}
