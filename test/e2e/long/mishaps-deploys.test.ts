// @covers manager/workloads/orchestrator manager/workloads/services swarmctl/service/progress

// Mistakes in an update. Each has its own service, so several run at once.
import { image } from '../lab.ts';
import { type Mishap, mishapSuite } from '../mishaps/suite.ts';

const TYPO = `--image ${image('busybox')}:typo`;
const SHORT_WAIT = '--update-listen-timeout 5s';
/** A rollback restores the default timeout, so a busy machine has time to start the old version. */
const ROLL_BACK_SOON = `${SHORT_WAIT} --update-failure-action rollback`;

/** An update that pauses while the old tasks keep serving. */
function pausedUpdate(title: string, given: string, flags: string, cause: RegExp): Mishap {
  const why = { cause, remedy: 'roll-back' };
  return { title, given, apply: (web) => web.update(flags), fails: cause, outage: 'none', why };
}

const MISHAPS: readonly Mishap[] = [
  {
    title: 'a release needs 90 s before it listens',
    given: '--update-order start-first',
    apply: (web) => web.update('--env-add "BEFORE=sleep 90"'),
    outage: 'none',
  },
  {
    title: "a stack's release crashes, and its service rolls back",
    isOfStack: true,
    given: '--update-order stop-first --update-failure-action rollback',
    apply: (web) => web.update('--env-add "BEFORE=exit 3"'),
    fails:
      /previous version of web serves again.* web was rolled back\. Fix the cause and deploy again\. ?$/,
    outage: 'transient',
  },
  {
    title: 'a typo in the tag',
    apply: (web) => web.update(TYPO),
    fails: /busybox:typo/,
    outage: 'none',
  },
  {
    title: 'a typo in the tag, through the docker CLI',
    apply: ({ lab, name }) =>
      lab.docker(lab.manager, `service update -q ${TYPO} ${name}`.split(' ')),
    fails: /paused/,
    outage: 'none',
    why: { cause: /image is not available/, remedy: 'roll-back' },
  },
  pausedUpdate(
    'an unresolved tag in a global service',
    '--mode global',
    `--no-resolve-image ${TYPO}`,
    /typo/,
  ),
  pausedUpdate(
    'an unresolved tag, start-first',
    '--update-order start-first',
    `--no-resolve-image ${TYPO}`,
    /typo/,
  ),
  {
    title: 'an unresolved tag, with automatic rollback',
    apply: (web) => web.update(`--no-resolve-image ${TYPO} --update-failure-action rollback`),
    fails: /rolled back/,
    outage: 'none',
  },
  pausedUpdate(
    'a typo in a bind source',
    '',
    '--mount-add type=bind,src=/srv/typo,dst=/d',
    /srv\/typo/,
  ),
  pausedUpdate(
    'a release that crashes',
    '--update-order start-first',
    '--env-add "BEFORE=exit 3"',
    /code 3|exit \(3\)/,
  ),
  pausedUpdate(
    'a release on another port',
    '--replicas 2',
    `${SHORT_WAIT} --env-add LISTEN=81`,
    /81/,
  ),
  pausedUpdate(
    'a release that binds to loopback',
    '--replicas 2',
    `${SHORT_WAIT} --env-add LISTEN=127.0.0.1:80`,
    /loopback|127\.0\.0\.1/,
  ),
  pausedUpdate(
    'a health check that never passes',
    '--replicas 2',
    '--health-cmd false --health-interval 1s --health-retries 1',
    /health/,
  ),
  {
    title: 'a release on another port, with automatic rollback',
    given: '--replicas 2',
    apply: (web) => web.update(`${ROLL_BACK_SOON} --env-add LISTEN=81`),
    fails: /rolled back/,
    outage: 'none',
  },
  {
    title: 'a release on another port, with one stop-first replica',
    apply: (web) => web.update(`${ROLL_BACK_SOON} --env-add LISTEN=81`),
    fails: /rolled back/,
    outage: 'transient',
  },
  {
    title: 'a release that crashes, with one stop-first replica',
    apply: (web) => web.update('--env-add "BEFORE=exit 3"'),
    fails: /paused/,
    outage: 'lasting',
    why: { cause: /exited with code 3/, remedy: 'roll-back' },
  },
  {
    title: 'a typo in the target port',
    given: '--replicas 2',
    apply: (web) => web.update(`${ROLL_BACK_SOON} --publish-rm 80 --publish-add ${web.port}:88`),
    fails: /rolled back/,
    outage: 'transient',
  },
  {
    title: 'a typo in a constraint',
    given: '--update-order start-first',
    apply: (web) =>
      web.update('-d --update-order stop-first --constraint-add node.hostname==wroker-1'),
    outage: 'none',
    why: { cause: /wroker-1/, remedy: 'replace-constraint' },
  },
];

mishapSuite(MISHAPS, { workers: 1, concurrency: 4 });
