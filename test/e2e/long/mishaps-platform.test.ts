// @covers manager/workloads/orchestrator worker/agent/tasks worker/engine/container

// Failures of the platform, restarts in the wrong order, and stops that cut requests.
import assert from 'node:assert/strict';
import type { TaskObject } from '../../../common/api/docker/objects.ts';
import { onEnd } from '../../support/cleanup.ts';
import { type CommandResult, converges, image, lines } from '../lab.ts';
import type { Subject } from '../mishaps/subject.ts';
import { assertExit, type Mishap, mishapSuite } from '../mishaps/suite.ts';
import { Project } from './sidecar-project.ts';

const MANAGER = 'manager';
const ONE_ATTEMPT = '--restart-max-attempts 1';
/** Each request to /cgi-bin/slow leaves a file, and gets no response for ten minutes. */
const SLOW_PAGE = String.raw`mkdir /cgi-bin /busy; printf "#!/bin/sh\nmktemp -p /busy >/dev/null\nsleep 600" >/cgi-bin/slow; chmod +x /cgi-bin/slow`;
const SHORT_GRACE = `--stop-grace-period 4s --update-order start-first -e 'BEFORE=${SLOW_PAGE}'`;
const SERVE = 'echo ok >/index.html; exec httpd -f -p 80 -h /';

async function powerCut({ lab, page }: Subject): Promise<void> {
  await lab.verb('poweroff', MANAGER);
  await lab.verb('restart', MANAGER);
  await converges(() => page.open(lab));
}

async function reasonsOf({ lab, name }: Subject): Promise<(string | undefined)[]> {
  const ids = lines(await lab.swarmctl(MANAGER, 'service', 'ps', '-q', name));
  const tasks: TaskObject[] = JSON.parse(await lab.swarmctl(MANAGER, 'inspect', ...ids));
  return tasks.map(({ Status }) => Status.Reason);
}

/** Applies `loss` twice, and checks the reason of both ends. */
function twice(
  loss: (web: Subject) => Promise<unknown>,
  reason: string,
  cause: RegExp,
): Mishap['apply'] {
  return async (web) => {
    for (const count of [1, 2]) {
      await loss(web);
      await converges(async () =>
        assert.equal((await reasonsOf(web)).filter((one) => one === reason).length, count),
      );
      await web.agreeOn(true);
      assert.match((await web.swarmctl(`why ${web.name}`)).stdout, cause);
    }
  };
}

async function signalShim(web: Subject, signal: string): Promise<void> {
  const pid = (await web.onContainer(MANAGER, 'inspect -f {{.State.Pid}}')).trim();
  await web.sh(MANAGER, `kill -${signal} $(cut -d' ' -f4 /proc/${pid}/stat)`);
}

/** Makes the stack's service `web` the subject. */
function stackOf(web: Subject): Project {
  const stack = `app${web.port}`;
  Object.assign(web, { name: `${stack}_web` });
  onEnd(web.t, () => web.swarmctl(`stack rm ${stack}`));
  return new Project(() => web.lab, stack);
}

function composeService(web: Subject, script: string): object {
  return {
    image: image('busybox'),
    init: true,
    ports: [`${web.port}:80`],
    command: ['sh', '-c', script],
  };
}

/** Runs `update` during two slow requests, and checks that both fail. The proxy would repeat a GET. */
async function cutting(
  web: Subject,
  curl: readonly string[],
  update: () => Promise<CommandResult>,
): Promise<CommandResult> {
  const requests = [1, 2].map(() => web.lab.client('curl', '-sf', '-d', 'x', ...curl));
  await converges(async () =>
    assert.equal(lines(await web.onContainer(MANAGER, 'exec', 'ls /busy')).length, 2),
  );
  const result = await update();
  for (const { code } of await Promise.all(requests)) assert.notEqual(code, 0);
  return result;
}

const TWO_CUT = /WARNING: .*2 requests in flight were cut .* 4s .*stop.grace.period/;

const MISHAPS: readonly Mishap[] = [
  {
    title: 'two power cuts, and one restart attempt',
    given: ONE_ATTEMPT,
    apply: twice(powerCut, 'host-rebooted', /lost: the node rebooted/),
    outage: 'transient',
  },
  {
    title: 'the shim dies twice, and one restart attempt',
    given: ONE_ATTEMPT,
    apply: twice(
      (web) => signalShim(web, 'KILL'),
      'runtime-failed',
      /lost: the container runtime failed/,
    ),
    outage: 'transient',
  },
  {
    title: 'the shim hangs, so that no health check runs',
    given: '--health-cmd true --health-interval 1s --health-retries 1',
    apply: (web) => signalShim(web, 'STOP'),
    outage: 'none',
    why: {
      cause: /cannot run the health check.*not responding/,
      advice: /containerd/,
      follow: (web) => signalShim(web, 'CONT'),
    },
  },
  {
    title: 'health checks time out under a PID limit',
    given: `--init=false --limit-pids 30 --stop-grace-period 1s --health-interval 10ms --health-timeout 300ms --health-retries 9999 --health-cmd 'test ! -e /hang || sleep 600 || exit 1'`,
    async apply(web) {
      await web.onContainer(MANAGER, 'exec', 'touch /hang');
      await converges(async () => {
        const streak = await web.onContainer(MANAGER, 'inspect -f {{.State.Health.FailingStreak}}');
        assert.ok(Number(streak) > 30, streak);
      });
      await web.onContainer(MANAGER, 'exec', 'rm /hang');
      await converges(async () =>
        assert.doesNotMatch(
          await web.onContainer(MANAGER, 'exec', 'ps -o stat,args'),
          /^Z|sleep 600/m,
        ),
      );
    },
    outage: 'none',
  },
  {
    title: 'a power cut, and an application that connects once to a slow database',
    given(web) {
      const deploy = { restart_policy: { delay: '0s' } };
      const db = {
        image: image('busybox'),
        init: true,
        command: ['sh', '-c', `sleep 12; ${SERVE}`],
        healthcheck: {
          test: 'wget -qO- 127.0.0.1',
          interval: '1s',
          start_period: '5m',
          start_interval: '1s',
        },
        deploy,
      };
      const connectOnce = 'wget -qO /index.html db; exec httpd -f -p 80 -h /';
      const depends_on = { db: { condition: 'service_healthy' } };
      return stackOf(web).tryDeploy({
        services: { db, web: { ...composeService(web, connectOnce), depends_on, deploy } },
      });
    },
    async apply(web) {
      await web.lab.verb('poweroff', MANAGER);
      await web.lab.verb('restart', MANAGER);
      await converges(async () =>
        assert.match(
          (await web.swarmctl(`why ${web.name}`)).stdout,
          /waiting\s+for\s+its\s+dependency\s+app\d+_db/,
        ),
      );
      await converges(() => web.page.open(web.lab));
    },
    outage: 'transient',
  },
  {
    title: 'an update cuts requests to a published port',
    given: `${SHORT_GRACE} --init=false`,
    apply: (web) =>
      cutting(web, [`${web.lab.address(MANAGER)}:${web.port}/cgi-bin/slow`], () =>
        web.update('--force'),
      ),
    warns: TWO_CUT,
    outage: 'none',
    why: { cause: /were cut/, remedy: 'stop-grace-period', value: '5s' },
  },
  {
    title: 'a deploy cuts requests to a route',
    given: false,
    async apply(web) {
      const project = stackOf(web);
      const deploy = (version: number) =>
        project.tryDeploy({
          services: {
            web: {
              ...composeService(web, `${SLOW_PAGE}; httpd -p 81 -h /; ${SERVE}`),
              environment: { version },
              stop_grace_period: '4s',
              deploy: { labels: { 'swarm.routes': 'slow.test:81,tls=off' } },
            },
          },
        });
      assertExit(await deploy(1));
      const url = `${web.lab.address(MANAGER)}/cgi-bin/slow`;
      return cutting(web, ['-H', 'Host: slow.test', url], () => deploy(2));
    },
    warns: TWO_CUT,
    outage: 'transient',
  },
];

mishapSuite(MISHAPS, { workers: 0 });
