import type { Request } from '../request.ts';
import { prints } from './facts.ts';
import {
  create,
  discard,
  executed,
  exited,
  inspect,
  logs,
  post,
  probe,
  shell,
  started,
  until,
} from './steps.ts';

/** Exits with a code that tells the signal; `/tmp/ready` exists once it listens. */
const TRAPS = shell(
  `trap 'rm /tmp/ready; exit 10' USR1; trap 'rm /tmp/ready; exit 12' USR2; touch /tmp/ready`,
  'while :; do sleep 600 & wait; done',
);
const READY = executed('probe', ['until [ -e /tmp/ready ]; do sleep 0.05; done']);

function signalled(action: string, query: Record<string, string>): Request[] {
  return [
    post('/containers/probe/start'),
    ...READY,
    post(`/containers/probe/${action}`, undefined, query),
    exited('probe'),
  ];
}

function listed(filters: object): Request {
  const query = { all: '1', filters: JSON.stringify({ name: ['^/probe$'], ...filters }) };
  return until(inspect('/containers/json', [], query), '0.Id');
}

/** Starts an exec once in each way, after a first start with `first`. */
function startedAgain(Cmd: string[], first: object): Request[] {
  const start = (body: object): Request => ({
    method: 'POST',
    path: '/exec/<exec>/start',
    body,
    isFacts: true,
  });
  return [
    { ...post('/containers/probe/exec', { Cmd, AttachStderr: true }), save: { exec: 'Id' } },
    start(first),
    start({}),
    start({ Tty: true }),
    { ...start({ Detach: true }), fails: true },
  ];
}

/** How containers stop, restart, log and report their health. */
export const lifecycleProbes = [
  probe(
    'signals',
    create('probe', { Cmd: TRAPS, StopSignal: 'SIGUSR1' }),
    signalled('stop', {}),
    signalled('stop', { signal: 'SIGUSR2' }),
    signalled('kill', { signal: 'SIGUSR2' }),
    discard('probe'),
  ),
  probe(
    'stop timeouts',
    // PID 1 ignores SIGTERM, so a timeout that is not applied makes the request time out.
    started('probe', { StopTimeout: 600 }),
    post('/containers/probe/restart', undefined, { t: '0' }),
    post('/containers/probe/restart', undefined, { signal: 'SIGKILL' }),
    post('/containers/probe/stop', undefined, { t: '0' }),
    exited('probe'),
    discard('probe'),
  ),
  probe(
    'failed exec starts',
    started('probe'),
    startedAgain(['nosuch'], {}),
    startedAgain(['true'], {}),
    startedAgain(['sleep', '600'], { Detach: true }),
    post('/containers/probe/pause'),
    { ...post('/exec/<exec>/start', {}), fails: true },
    discard('probe'),
  ),
  probe(
    'restart policies',
    create('probe', {
      Cmd: shell('echo run=1; exit 3'),
      HostConfig: { RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 1 } },
    }),
    post('/containers/probe/start'),
    listed({ status: ['exited'] }),
    logs('probe'),
    post('/containers/probe/update', {
      RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 2 },
    }),
    post('/containers/probe/start'),
    listed({ status: ['exited'] }),
    logs('probe'),
    discard('probe'),
  ),
  probe(
    'a health check',
    started('probe', {
      Env: ['A=1'],
      Healthcheck: { Test: ['CMD-SHELL', 'echo $A; exit 1'], Interval: 2e8, Retries: 1 },
    }),
    listed({ health: ['unhealthy'] }),
    inspect('/containers/probe/json', ['State.Health.Status', 'State.Health.Log.0.Output']),
    discard('probe'),
  ),
  probe(
    'log parameters',
    create('probe', {
      Cmd: shell('echo out=1; echo out=2; echo out=3'),
      Labels: { a: 'b' },
      HostConfig: { LogConfig: { Type: 'json-file', Config: { labels: 'a' } } },
    }),
    post('/containers/probe/start'),
    exited('probe'),
    logs('probe', { stderr: '1' }),
    logs('probe', { stdout: '1', tail: '1', details: '1' }),
    logs('probe', { stdout: '1', tail: '1', timestamps: '1' }),
    logs('probe', { stdout: '1', since: '4000000000' }),
    logs('probe', { stdout: '1', until: '1' }),
    discard('probe'),
  ),
  probe(
    'list and stats parameters',
    started('older'),
    started('probe'),
    inspect('/containers/json', ['/older.Names', '/probe.Names'], { limit: '1' }),
    inspect('/containers/probe/stats', ['preread'], { stream: '0', 'one-shot': '1' }),
    inspect('/containers/probe/stats', ['preread'], { stream: '0' }),
    discard('older'),
    discard('probe'),
  ),
  probe(
    'a resize',
    started('probe', { Tty: true }),
    post('/containers/probe/resize', undefined, { h: '33', w: '99' }),
    executed('probe', [prints('size', 'stty -F /dev/console size')]),
    inspect('/containers/probe/top', ['Titles'], { ps_args: '-o pid,nice' }),
    discard('probe'),
  ),
];
