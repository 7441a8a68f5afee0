import type { Info, NodeObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import type { Diagnosis, Finding } from '../../../../common/api/health/findings.ts';
import { splitOnce } from '../../../../common/base/text.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ignoreNotFound } from '../../../client/client.ts';
import {
  installPackage,
  type PackageFile,
  type Report,
  reconnecting,
  remotePath,
  uploadPackage,
} from '../install.ts';
import { Managers } from '../managers.ts';
import { eventually } from '../node-steps.ts';
import { nodeName } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { error, type Problem } from '../plan/problem.ts';
import type { Machine } from '../remote/machine.ts';
import type { DaemonState } from './health.ts';
import { actionOf, earlyBuildProblem, type Member } from './plan.ts';
import type { ClusterDriver } from './rollout.ts';
import {
  BACKUP,
  DOWNLOAD,
  INVOCATION,
  JOURNAL,
  OBSTACLES,
  RESTART,
  UNLOCK_AFTER_RESTART,
} from './scripts.ts';

const timeoutMs = PROVISION_LIMITS.install.max * 1000;

interface Init {
  readonly members: readonly Member[];
  readonly machineOf: (name: string) => Machine;
  /** By architecture. */
  readonly packages: ReadonlyMap<string, PackageFile>;
  readonly report: (member: Member, status: string, detail?: string) => void;
}

/** Performs the steps of an upgrade through the machines' root sessions. */
export class SshDriver implements ClusterDriver {
  readonly #init: Init;
  readonly managers: Managers;

  constructor(init: Init) {
    this.#init = init;
    this.managers = Managers.among(init.members, init.machineOf);
  }

  /** The checks that need more than facts. */
  async obstacles(member: Member): Promise<Problem[]> {
    const installed = member.facts?.package;
    if (!installed?.isConfigured) return [];
    const name = nodeName(member.node);
    const output = await this.#machine(member).run(OBSTACLES, { args: [installed.version] });
    const [kind, details] = splitOnce(output.trim(), ' ');
    if (kind === 'early') return [earlyBuildProblem(name)];
    if (kind === 'held')
      return [error(name, 'the package is on hold', 'Run `apt-mark unhold swarm-ts` there.')];
    const remedy = 'Correct it until `swarmd validate` passes there.';
    return kind ? [error(name, `invalid configuration: ${details}`, remedy)] : [];
  }

  /** Puts the package and its dependencies on the machine, and installs nothing. */
  async stage(member: Member): Promise<void> {
    const [machine, file, report] = [
      this.#machine(member),
      this.#package(member),
      this.#report(member),
    ];
    await uploadPackage(machine, file, report);
    report('fetching dependencies');
    await reconnecting(report, () =>
      machine.run(DOWNLOAD, { args: [remotePath(file)], timeoutMs }),
    );
    report('waiting');
  }

  /** Returns the backup's location. */
  async backUp(manager: Member): Promise<string> {
    const machine = this.#machine(manager);
    this.#init.report(manager, 'backing up the cluster');
    const path = await machine.run(BACKUP, { args: [VERSION], timeoutMs });
    this.#init.report(manager, 'waiting');
    return `${path} on ${nodeName(manager.node)}`;
  }

  async upgrade(member: Member): Promise<void> {
    const [machine, report] = [this.#machine(member), this.#report(member)];
    const key = isManager(member.node)
      ? await eventually(() => this.managers.unlockKey())
      : undefined;
    const state = () =>
      this.daemon(member).then(
        ({ swarm }) => swarm,
        () => undefined,
      );
    if (key) await machine.run(UNLOCK_AFTER_RESTART, { input: `${key}\n` });
    if (actionOf(member) === 'upgrade')
      await installPackage(machine, this.#package(member), report);
    await reconnecting(report, async () => {
      if ((await state())?.NodeVersion === VERSION) return;
      report('restarting swarmd');
      await machine.run(RESTART, { timeoutMs });
    });
    if (key && (await state())?.LocalNodeState === 'locked') {
      // This may lose the race with the background script. The health check has the last word.
      await machine.api('POST', '/swarm/unlock', { body: { UnlockKey: key } }).catch(() => {});
    }
  }

  nodes(via?: Member): Promise<NodeObject[]> {
    return via && isManager(via.node)
      ? this.#machine(via).api('GET', '/nodes')
      : this.managers.get('/nodes');
  }

  tasks({ node }: Member): Promise<TaskObject[]> {
    return this.managers.get(`/tasks?filters=${JSON.stringify({ node: [node.ID] })}`);
  }

  async findings(): Promise<readonly Finding[] | undefined> {
    return (await this.managers.get<Diagnosis>('/findings').catch(ignoreNotFound))?.findings;
  }

  async daemon(member: Member): Promise<DaemonState> {
    const machine = this.#machine(member);
    const invocation = await machine.run(INVOCATION);
    const info = await machine.api<Info>('GET', '/info');
    const running = await machine.api<{ Id: string; Names: string[] }[]>('GET', '/containers/json');
    const containers = new Map(running.map(({ Id, Names }) => [Id, Names[0]?.slice(1) ?? Id]));
    return { swarm: info.Swarm, invocation, containers };
  }

  /** Empty if the machine is unreachable. */
  journal(member: Member): Promise<string> {
    return this.#machine(member)
      .run(JOURNAL)
      .catch(() => '');
  }

  #machine({ facts }: Member): Machine {
    return this.#init.machineOf(facts?.name ?? '');
  }

  #package({ facts }: Member): PackageFile {
    const file = this.#init.packages.get(facts?.architecture ?? '');
    if (!file) throw new CliError(`there is no package for ${facts?.architecture}`);
    return file;
  }

  #report(member: Member): Report {
    return (status, detail) => this.#init.report(member, status, detail);
  }
}
