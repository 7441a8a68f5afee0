import assert from 'node:assert/strict';
import { copyFile } from 'node:fs/promises';
import { converges, image, type Lab, lines } from './lab.ts';

/** The steps of upgrade tests. They use only commands that every release has. */

/** Where the service `web` is published. */
export const WEB_PORT = 8080;
const BACKUP = 'backup.tar';
export const BACKUP_IN_HOST = `/var/lib/swarm/${BACKUP}`;
const SECRET = '/run/secrets/token';

/** An overlay `app`, a secret, and on each node a task of `web`, which uses both and is published. */
export async function deployWorkload(lab: Lab): Promise<void> {
  const { manager } = lab;
  await lab.swarmctl(manager, 'network', 'create', '-d', 'overlay', '--attachable', 'app');
  await lab.exec(manager, 'sh', '-c', 'printf kept | swarmctl secret create token -');
  const flags = ['--name', 'web', '--mode', 'global', '--network', 'app', '--secret', 'token'];
  const publish = ['--publish', `${WEB_PORT}:80`];
  await lab.swarmctl(manager, 'service', 'create', ...flags, ...publish, image('whoami'));
}

/** Waits until each host serves the published port, and its task has the secret and reaches `web` by name. */
export async function assertWorkloadServes(lab: Lab, hosts = lab.hosts): Promise<void> {
  for (const host of hosts) {
    await converges(async () => {
      assert.match(await lab.http(host, WEB_PORT), /host=/);
      const check = `cat ${SECRET}; timeout 5 wget -qO- http://web/`;
      assert.match(await inWebTask(lab, host, check), /^kepthost=/);
    });
  }
}

/** Creates a service after the upgrade, and waits until each host serves its port. */
export async function assertNewPortServes(lab: Lab, port: number, hosts = lab.hosts) {
  const flags = ['--name', `new-${port}`, '--network', 'app', '--publish', `${port}:80`];
  await lab.swarmctl(hosts[0] as string, 'service', 'create', ...flags, image('whoami'));
  for (const host of hosts) {
    await converges(async () => assert.match(await lab.http(host, port), /host=/));
  }
}

/** Runs a shell script in the task of `web` on `host`. */
export async function inWebTask(lab: Lab, host: string, script: string): Promise<string> {
  const [id] = lines(await lab.swarmctl(host, 'ps', '-q', '--filter', 'name=web'));
  assert.ok(id, `no task of web runs on ${host}`);
  return lab.swarmctl(host, 'exec', id, 'sh', '-c', script);
}

/** Runs a shell script in each running task of `service`. Returns `HOST: LINE` for each line of output. */
export async function inTasks(lab: Lab, service: string, script: string): Promise<string[]> {
  const loop = `ids=$(swarmctl ps -q --filter label=com.docker.swarm.service.name=${service})
    for id in $ids; do swarmctl exec "$id" sh -ec "$0"; done`;
  const perHost = lab.hosts.map(async (host) =>
    lines(await lab.exec(host, 'sh', '-ec', loop, script)).map((line) => `${host}: ${line}`),
  );
  return (await Promise.all(perHost)).flat();
}

/** Id, pid and start time of each running container: equal before and after means that none restarted. */
export async function runningContainers(lab: Lab, hosts = lab.hosts): Promise<string[]> {
  const format = '{{.Id}} {{.State.Pid}} {{.State.StartedAt}}';
  const perHost = hosts.map(async (host) => {
    const ids = lines(await lab.swarmctl(host, 'ps', '-q'));
    return ids.length > 0 ? lines(await lab.swarmctl(host, 'inspect', '-f', format, ...ids)) : [];
  });
  return (await Promise.all(perHost)).flat().sort();
}

/** Restarts the daemon of `host` with the programs of `checkout`, by default those of this one. */
export async function installOn(lab: Lab, host: string, checkout?: string): Promise<void> {
  await lab.verb('install', host, ...(checkout ? [checkout] : []));
  await lab.verb('restart', host);
}

/** Stops every daemon before the first one starts with the programs of this checkout. */
export async function upgradeTogether(lab: Lab): Promise<void> {
  for (const host of lab.hosts) await lab.verb('kill', host);
  await Promise.all(lab.hosts.map((host) => installOn(lab, host)));
  await waitUntilReady(lab);
}

/** Cuts the power of all hosts, and starts them again. */
export async function powerCycle(lab: Lab, hosts = lab.hosts): Promise<void> {
  await Promise.all(hosts.map((host) => lab.verb('poweroff', host)));
  await Promise.all(hosts.map((host) => lab.verb('restart', host)));
  await waitUntilReady(lab, hosts);
}

/** Waits until `hosts`, and no other nodes, are listed, all Ready, and the managers reachable. */
export async function waitUntilReady(lab: Lab, hosts = lab.hosts): Promise<void> {
  const list = ['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'];
  await converges(async () => {
    const rows = lines(await lab.swarmctl(hosts[0] as string, ...list));
    const ready = rows.map((row) => row.replace(/ Ready ?(Leader|Reachable)?$/, ''));
    assert.deepEqual(ready.sort(), [...hosts].sort());
  });
}

/** The arguments of `swarmctl` with which `host` joins through the manager `via`. */
export async function joinArgs(lab: Lab, host: string, role: string, via: string) {
  const token = await lab.swarmctl(via, 'join-token', '-q', role);
  const remote = `${lab.address(via)}:2377`;
  return ['join', '--token', token, '--advertise-addr', lab.address(host), remote];
}

/** Writes a backup on the first manager, for `restoreBackup`. */
export async function saveBackup(lab: Lab): Promise<void> {
  await lab.swarmctl(lab.manager, 'swarm', 'backup', '-o', BACKUP_IN_HOST);
}

/** Switches all other hosts off, and makes `host` the only manager of the swarm in the backup. */
export async function restoreBackup(lab: Lab, host = lab.manager): Promise<void> {
  if (host !== lab.manager) {
    await copyFile(lab.stateFile(lab.manager, BACKUP), lab.stateFile(host, BACKUP));
  }
  await lab.swarmctl(host, 'leave', '--force');
  const others = lab.hosts.filter((other) => other !== host);
  await Promise.all(others.map((other) => lab.verb('poweroff', other)));
  await recoverBackup(lab, host);
}

/** Makes `host`, which has the backup and is in no swarm, the only manager. */
export async function recoverBackup(lab: Lab, host = lab.manager): Promise<void> {
  const address = ['--advertise-addr', lab.address(host)];
  await lab.swarmctl(host, 'swarm', 'recover', BACKUP_IN_HOST, ...address, '--yes');
}
