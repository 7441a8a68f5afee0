import { lines } from '../lab.ts';
import type { BareHosts } from '../package/bare-hosts.ts';

const LINE_LENGTH = 220;
/** The cause may precede the first request. */
const LOOKBACK_MS = 60_000;
/** Most of these are logged as info, so the priority cannot select them. */
const DAEMON_EVENTS = /task FAILED|node is down|alive=false|now the leader|cannot |failed to /;

/** What may explain the requests that failed after `startedAt`. It is short, because CI shows about 20 lines. */
export async function evidence({ laptop, machines }: BareHosts, startedAt: Date): Promise<string> {
  const since = Math.floor((startedAt.getTime() - LOOKBACK_MS) / 1000);
  const stack = async (...args: string[]) => {
    const { stdout } = await laptop.tryRun('sh', '-c', 'swarmctl stack "$@" 2>&1', 'sh', ...args);
    return lines(stdout);
  };
  const errorsOf = async (service: string, pattern: RegExp) => {
    const log = await stack('logs', '--timestamps', '--since', `${since}`, service);
    return log.filter((line) => pattern.test(line)).slice(-2);
  };
  const tasks = await stack('ps', '--format', '{{.Name}} {{.Node}} {{.CurrentState}} {{.Error}}');
  const tasksOf = (name: string) =>
    tasks.filter((task) => task.includes(`shop_${name}.`)).join('; ');
  const journal = `journalctl -q --utc -t swarmd -o short-iso --since @${since}`;
  // A machine may be off.
  const journals = await Promise.all(
    machines.map((machine) => machine.run(...journal.split(' ')).catch(() => '')),
  );
  return [
    ...(await errorsOf('web', /\wError: /)),
    ...(await errorsOf('db', /ERROR|PANIC|terminated|shutdown request|ready to accept/)),
    ...['db', 'web'].map(tasksOf),
    ...journals
      .flatMap(lines)
      .filter((line) => DAEMON_EVENTS.test(line))
      .sort()
      .slice(-4),
  ]
    .map((line) => line.slice(0, LINE_LENGTH))
    .join('\n');
}
