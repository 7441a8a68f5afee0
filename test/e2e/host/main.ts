// `npm run test:host`: the Debian package on a host as users have it, with systemd, cgroup v2 and
// current runtimes. Needs root. The steps build on each other.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before } from 'node:test';
import { VERSION } from '../../../common/base/version.ts';
import { busyboxTar } from '../../unit/worker/engine/rootfs.ts';
import { packageOf } from '../package/revision.ts';
import { backupSteps } from './backup.ts';
import { converges, GATEWAY, Guest } from './guest.ts';

/** The last release whose daemon binds the API sockets itself. */
const OLD_RELEASE = '333c462d';
const CONFIG = '/etc/swarm/swarmd.yaml';
const SOCKET = '/run/swarm/swarmd.sock';
/** The image has busybox only; these give it the guest's curl, and the reporter. */
const TOOLS = '--mount type=bind,src=/usr,dst=/usr,ro --mount type=bind,src=/mnt,dst=/mnt,ro';
const IDLE = `box sh -c 'trap "exit 0" TERM; sleep 9999 & wait'`;
const HOG = 'dd if=/dev/zero of=/dev/null bs=64M';
/** systemd's stop timeout in the guest. One container needs longer. */
const STOP_TIMEOUT_S = 20;

const guest = new Guest({ architecture: 'amd64' });
const step = guest.step.bind(guest);
/** What reporter.sh has reported, as `name/event`. */
const events: string[] = [];
const listener = createServer((request, response) => {
  events.push(request.url?.slice(1) ?? '');
  response.end();
});

const eventsOf = (name: string) =>
  events.flatMap((event) => (event.startsWith(`${name}/`) ? event.split('/').slice(1) : []));
async function api(path: string, body?: object) {
  const post = body ? `--json '${JSON.stringify(body)}'` : '';
  return JSON.parse(await guest.run(`curl -sSf --unix-socket ${SOCKET} ${post} 'http://d${path}'`));
}
const stateOf = async (name: string) => (await api(`/containers/${name}/json`)).State;
const release = async () => (await api('/version')).Platform.Name;
const warnings = async () => `${(await api('/info')).Warnings}`;
const install = (files: string) => guest.run(`dpkg --force-confold -i ${files}`);

const filters = (by: object) => encodeURIComponent(JSON.stringify(by));

/** Waits for a container's exit. The events are those since the daemon's start. */
async function endOf(id: string) {
  const { ExitCode, OOMKilled } = await converges(async () => {
    const state = await stateOf(id);
    assert.equal(state.Status, 'exited');
    return state;
  });
  const oom = await guest.run(
    `swarmctl events --since 1 --until $(($(date +%s) + 1)) -f container=${id} -f event=oom`,
  );
  return { ExitCode, OOMKilled, oomEvents: oom.split('\n').filter(Boolean).length };
}

/** Calls the API from inside a container, through its mount. Needs no daemon to get there. */
const ping = (pid: number) =>
  guest.run(`nsenter -t ${pid} -m curl -sS -m 300 --unix-socket /docker.sock http://d/_ping`);

function reporter(name: string, ...args: readonly (string | number)[]): string {
  const { port } = listener.address() as AddressInfo;
  return `${TOOLS} box sh /mnt/reporter.sh http://${GATEWAY}:${port} ${name} ${args.join(' ')}`;
}

before(async () => {
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  await guest.boot({
    'old.deb': packageOf(OLD_RELEASE),
    'new.deb': `dist/package/swarm-ts_${VERSION}_amd64.deb`,
    'reporter.sh': 'test/e2e/host/reporter.sh',
    'writer.sh': 'test/e2e/host/writer.sh',
    'box.tar': await busyboxTar({}, { lib: 'usr/lib', lib64: 'usr/lib64' }),
  });
});

after(async () => {
  listener.close();
  await guest.close();
});

step('an upgrade from 0.1.0 keeps containers, and names stale socket mounts', async () => {
  await install('/mnt/old.deb');
  await guest.run(`
    echo 'host: [unix://${SOCKET}, unix:///var/run/docker.sock]' >>${CONFIG}
    systemctl restart swarmd
    swarmctl import /mnt/box.tar box
    swarmctl run -d --name client ${TOOLS} -v /var/run/docker.sock:/docker.sock ${IDLE}`);
  const { Pid } = await stateOf('client');
  await install('/mnt/new.deb');
  assert.equal(await release(), `swarmd ${VERSION}`);
  assert.equal((await stateOf('client')).Pid, Pid);
  assert.match(await warnings(), /cannot reach the API: client\./);
  await guest.run(`sed -i '/^host:/d' ${CONFIG}; swarmctl restart client`);
  assert.doesNotMatch(await warnings(), /client/);
});

step('a service answers on its published port', async () => {
  const stop = '--stop-signal USR1 --stop-grace-period 5m --restart-condition on-failure';
  const task = reporter('task', 'USR1', 1, 'http://web/seed.txt');
  await guest.run(`
    swarmctl init --advertise-addr eth0
    swarmctl network create -d overlay net
    swarmctl service create -q --name web --network net -p 8080:80 ${stop} ${task}`);
  await converges(() => guest.run('curl -sSf -m 10 http://172.30.2.15:8080/seed.txt'));
});

step(
  'a mounted socket works after a restart and a crash, and starts a stopped daemon',
  async () => {
    const { Pid } = await stateOf('client');
    for (const action of ['restart', 'kill --kill-whom=main -s KILL', 'stop']) {
      await guest.run(`systemctl ${action} swarmd`);
      await converges(async () => assert.equal(await ping(Pid), 'OK', action));
    }
    assert.equal((await stateOf('client')).Pid, Pid);
    assert.deepEqual(eventsOf('task'), ['started']);
    assert.doesNotMatch(await warnings(), /client/);
    await converges(() =>
      guest.run('curl -sSf --unix-socket /run/swarm/cluster.sock http://d/info'),
    );
    const modes = await guest.run(`stat -c '%G %a' ${SOCKET} /run/swarm/cluster.sock`);
    assert.equal(modes, 'swarm 660\nswarm 660');
  },
);

step('a waiting client is told why the daemon does not start', async () => {
  const { Pid } = await stateOf('client');
  await guest.run(`echo 'gossip-port: 0' >>${CONFIG}; systemctl restart swarmd || true`);
  const repair = () => guest.run(`sed -i '/^gossip-port:/d' ${CONFIG}; systemctl restart swarmd`);
  const answer = await ping(Pid).finally(repair);
  assert.match(answer, /swarmd could not start: .*gossip-port/);
});

step('after an upgrade of containerd, old containers run on and new ones start', async () => {
  const version = async () => JSON.stringify((await api('/version')).Components);
  assert.match(await version(), /"containerd","Version":"v?1\.7/);
  const { Pid } = await stateOf('client');
  await install('/root/forky/containerd_*.deb');
  await converges(async () => assert.match(await version(), /"containerd","Version":"v?2\./));
  assert.equal(await guest.run('swarmctl run --rm box echo new'), 'new');
  assert.equal(await guest.run('swarmctl exec client echo old'), 'old');
  assert.equal((await stateOf('client')).Pid, Pid);
  console.log(
    await guest.run(
      'uname -r; for p in systemctl containerd runc; do $p --version | head -1; done',
    ),
  );
});

step('a read-only volume stays read-only', async () => {
  await guest.run(
    'mkdir /srv/data; swarmctl volume create -o type=none -o o=bind,ro -o device=/srv/data ro',
  );
  await assert.rejects(guest.run('swarmctl run --rm -v ro:/m box touch /m/file'), /Read-only/);
});

step('stats count a process that has moved to a child cgroup', async () => {
  const { Pid } = await stateOf('client');
  await guest.run(`
    child=/sys/fs/cgroup$(cut -d: -f3 /proc/${Pid}/cgroup)/child
    mkdir $child; echo ${Pid} >$child/cgroup.procs`);
  const stats = await api('/containers/client/stats?stream=false&one-shot=true');
  assert.ok(stats.memory_stats.usage > 0);
  assert.equal(stats.pids_stats.current, 2);
});

step('--cgroup-parent puts a container into a slice of systemd', async () => {
  await guest.run(`
    swarmctl run -d --name sliced --cgroup-parent my-app.slice --pids-limit 20 --device-write-bps /dev/vda:10m ${IDLE}
    systemctl is-active my-app.slice`);
  const { Pid } = await stateOf('sliced');
  const slice = await guest.run('systemctl show -P ControlGroup my-app.slice');
  const cgroup = await guest.run(`cut -d: -f3 /proc/${Pid}/cgroup`);
  assert.ok(cgroup.startsWith(`${slice}/`), `${cgroup} is not in ${slice}`);
  assert.match(await guest.run(`cat /sys/fs/cgroup${cgroup}/io.max`), /wbps=10485760/);
  await api('/containers/sliced/update', { PidsLimit: -1 });
  assert.equal(await guest.run(`cat /sys/fs/cgroup${cgroup}/pids.max`), 'max');
  await guest.run('swarmctl restart sliced; swarmctl rm -f sliced');
});

step('a route answers over HTTPS, with a certificate of the internal CA', async () => {
  await guest.run(`
    swarmctl service create -q --name site --route site.test:80 --stop-signal KILL box busybox httpd -f -h /data
    swarmctl cert root >/root/ca.pem`);
  const curl =
    'curl -sS -m 60 --resolve site.test:443:172.30.2.15 --resolve site.test:80:172.30.2.15';
  const page = await guest.run(`${curl} --cacert /root/ca.pem https://site.test/seed.txt`);
  assert.equal(page, 'from the image');
  const redirect = await guest.run(`${curl} -o /dev/null -w '%{redirect_url}' http://site.test/a`);
  assert.equal(redirect, 'https://site.test/a');
  await guest.run('swarmctl service rm site');
});

step('CPU samples of a task in a slice drive the autoscaler', async () => {
  const limits = '--limit-cpu 0.1 --cgroup-parent my-app.slice --stop-signal KILL';
  await guest.run(
    `swarmctl service create -q --name busy ${limits} --autoscale min=1,max=2,cpu=30 box sh -c 'while :; do :; done'`,
  );
  await converges(async () => {
    const stats = await guest.run(
      `swarmctl service stats --no-stream --format '{{.CPUPerc}}' busy`,
    );
    assert.ok(Number.parseFloat(stats) > 0, stats);
    assert.equal((await api('/services/busy')).Spec.Mode.Replicated.Replicas, 2);
  });
  await guest.run('swarmctl service rm busy');
});

backupSteps(guest);

step('an OOM kill is reported once, in a slice and outside of one', async () => {
  for (const parent of ['my-app.slice', '/swarm']) {
    const id = await guest.run(`swarmctl run -d -m 16m --cgroup-parent ${parent} box ${HOG}`);
    assert.deepEqual(await endOf(id), { ExitCode: 137, OOMKilled: true, oomEvents: 1 }, parent);
  }
});

step(
  'an OOM kill while the daemon is down is reported, and a SIGKILL is not taken for one',
  async () => {
    // The victim is a child process, as under an entrypoint script.
    const waiter = `-v /run/hog:/hog box sh -c 'until test -e /hog/go; do sleep 1; done; ${HOG}; exit $?'`;
    const run = (parent: string) =>
      guest.run(`swarmctl run -d -m 16m --cgroup-parent ${parent} ${waiter}`);
    const [sliced, plain] = [await run('my-app.slice'), await run('/swarm')];
    const killed = await guest.run(`swarmctl run -d -m 16m --cgroup-parent my-app.slice ${IDLE}`);
    const pids = [];
    for (const id of [sliced, plain, killed]) pids.push((await stateOf(id)).Pid);
    await guest.run(
      `systemctl stop swarmd.socket swarmd; touch /run/hog/go; kill -9 ${pids.at(-1)}`,
    );
    const scope = `/sys/fs/cgroup/my.slice/my-app.slice/swarm-${sliced}.scope`;
    const gone = [scope, ...pids.map((pid) => `/proc/${pid}`)].map((path) => `test ! -e ${path}`);
    await converges(() => guest.run(gone.join('\n')));
    await guest.run('rm /run/hog/go; systemctl start swarmd.socket swarmd');
    for (const id of [sliced, plain])
      assert.deepEqual(await endOf(id), { ExitCode: 137, OOMKilled: true, oomEvents: 1 });
    assert.deepEqual(await endOf(killed), { ExitCode: 137, OOMKilled: false, oomEvents: 0 });
    // The next run has the same scope, which the kernel log still names.
    await guest.run(`swarmctl start ${sliced}; swarmctl kill ${sliced}`);
    assert.deepEqual(await endOf(sliced), { ExitCode: 137, OOMKilled: false, oomEvents: 1 });
  },
);

step("an OOM kill in a slice is the task's error, and `why` explains it", async () => {
  const flags = '--limit-memory 16m --cgroup-parent my-app.slice --restart-condition none';
  await guest.run(`swarmctl service create -d --name hog ${flags} box ${HOG}`);
  await converges(async () => {
    const [{ Status }] = await api(`/tasks?filters=${filters({ service: ['hog'] })}`);
    assert.deepEqual([Status.State, Status.Reason], ['failed', 'oom-killed']);
    assert.match(Status.Err, /^OOM kill/);
  });
  assert.match(await guest.run('swarmctl why hog || true'), /ran out of memory/);
  await guest.run('swarmctl service rm hog');
});

step('an option that cgroup v2 lacks gets a warning', async () => {
  const body = { Image: 'box', Cmd: ['true'], HostConfig: { MemorySwappiness: 10 } };
  const { Warnings } = await api('/containers/create', body);
  assert.match(`${Warnings}`, /cgroup v2 has no such setting/);
});

step('the journald log driver writes to the journal', async () => {
  await guest.run('swarmctl run --name logger --log-driver journald box echo hello');
  await converges(async () => {
    assert.equal(await guest.run('journalctl -q -o cat CONTAINER_NAME=logger'), 'hello');
  });
  assert.equal(await guest.run('swarmctl logs logger'), 'hello');
});

step('a reboot drains tasks, and gives each container its signal and grace period', async () => {
  const slow = reporter('slow', 'QUIT', STOP_TIMEOUT_S + 15);
  await guest.run(`
    mkdir /run/systemd/system/swarmd.service.d
    printf '[Service]\\nTimeoutStopSec=${STOP_TIMEOUT_S}\\n' >/run/systemd/system/swarmd.service.d/test.conf
    systemctl daemon-reload
    swarmctl run -d --restart unless-stopped --name slow --stop-signal QUIT --stop-timeout 300 ${slow}
    swarmctl run -d --name late --cgroup-parent my-app.slice --stop-timeout 10 ${reporter('late', 'HUP', 0)}`);
  await converges(() =>
    assert.deepEqual([eventsOf('slow'), eventsOf('late')], [['started'], ['started']]),
  );
  // A daemon that was down for long in an earlier step may have replaced the task.
  const earlier = eventsOf('task').length - 1;
  await guest.reboot();
  await converges(() => {
    assert.deepEqual(eventsOf('task').slice(earlier), [
      'started',
      'USR1',
      'drained',
      'finished',
      'started',
    ]);
    assert.deepEqual(eventsOf('slow'), ['started', 'QUIT', 'finished', 'started']);
  });
  assert.deepEqual(eventsOf('late'), ['started', 'TERM']);
  assert.equal((await stateOf('late')).ExitCode, 137);
  assert.ok(events.lastIndexOf('task/finished') < events.indexOf('slow/finished'), 'in parallel');
  await converges(() => guest.run('curl -sSf -m 10 http://172.30.2.15:8080/seed.txt'));
  assert.equal(await guest.run('curl -sS --unix-socket /var/run/docker.sock http://d/_ping'), 'OK');
});

step('DNS outlives a stopped daemon, and a reboot still stops its containers', async () => {
  const containers: { Id: string; Names: string[] }[] = await api('/containers/json');
  const Id = containers.find(({ Names }) => Names[0]?.includes('web'))?.Id ?? '';
  const { Pid } = await stateOf(Id);
  await guest.run('swarmctl rm -f slow; systemctl stop swarmd.socket swarmd');
  await converges(() => guest.run(`nsenter -t ${Pid} -n busybox nslookup -type=a web. 127.0.0.11`));
  events.length = 0;
  await guest.reboot();
  const signals = eventsOf('task').filter((event) => /USR1|TERM|finished/.test(event));
  assert.deepEqual(signals, ['USR1', 'finished']);
});

step('a downgrade takes the sockets back from systemd', async () => {
  await install('/mnt/old.deb');
  assert.match(await release(), /0\.1\.0/);
  await guest.run('test ! -L /run/docker.sock');
  await install('/mnt/new.deb');
  await guest.run('test -L /run/docker.sock');
});

step('a Docker that is installed later gets and keeps /var/run/docker.sock', async () => {
  const owner = () => guest.run('curl -sS --unix-socket /var/run/docker.sock http://d/info');
  await install('/root/docker/*.deb');
  assert.match(await owner(), /"DockerRootDir":"\/var\/lib\/docker"/);
  await guest.run('systemctl restart swarmd.socket');
  assert.match(await owner(), /"DockerRootDir":"\/var\/lib\/docker"/);
  await guest.run(`
    systemctl stop docker.socket docker containerd; rm /run/docker.sock
    systemctl restart swarmd.socket swarmd; test ! -L /run/docker.sock`);
});

step('a purge stops the containers and leaves nothing', async () => {
  await guest.run(`swarmctl run -d --stop-signal USR2 ${reporter('last', 'USR2', 0)}`);
  await converges(() => assert.deepEqual(eventsOf('last'), ['started']));
  await guest.run('dpkg --purge swarm-ts');
  assert.deepEqual(eventsOf('last'), ['started', 'USR2', 'finished']);
  const left = await guest.run(`
    systemctl list-units --no-legend 'swarmd*'
    find /etc/systemd /run /var/lib -maxdepth 3 -name 'swarm*' -not -path '/run/systemd/*' -not -path '*/docker/*'
    grep swarm /proc/mounts || true
    grep -ls '/run/[s]warm' /proc/[0-9]*/cmdline || true`);
  assert.equal(left, '');
});
