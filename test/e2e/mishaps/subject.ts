import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { AlertObject } from '../../../common/api/health/alerts.ts';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import type { ApiRemedy } from '../../../common/api/health/remedies.ts';
import { onEnd } from '../../support/cleanup.ts';
import { quotedCommands, shellCommands } from '../../unit/docs/shell-commands.ts';
import { type CommandResult, converges, image, type Lab } from '../lab.ts';
import { Prober } from './prober.ts';
import type { ServicesPage } from './services-page.ts';

/** Runs `$BEFORE`, listens on `$LISTEN`, and stays up if the server dies. */
const SERVER = 'echo ok >/index.html; eval "$BEFORE"; httpd -p "$LISTEN" -h /; exec sleep 9999';
const QUICK = '--init=true --restart-delay 3s --update-monitor 2s --rollback-monitor 1s';

export interface Init {
  readonly t: TestContext;
  readonly lab: Lab;
  readonly page: ServicesPage;
  readonly port: number;
  readonly entryHosts: readonly string[];
  readonly isRouted?: boolean;
}

/** The service that a mishap happens to, and its client. */
export class Subject {
  readonly t: TestContext;
  readonly lab: Lab;
  readonly page: ServicesPage;
  readonly port: number;
  readonly name: string;
  readonly routedHost: string;
  readonly prober: Prober;

  constructor({ t, lab, page, port, entryHosts, isRouted }: Init, name = `web${port}`) {
    this.t = t;
    this.lab = lab;
    this.page = page;
    this.port = port;
    this.name = name;
    this.routedHost = `web${port}.test`;
    this.prober = new Prober(lab, entryHosts, port, isRouted ? this.routedHost : '');
    onEnd(t, () => this.swarmctl(`service rm ${this.name}`));
    onEnd(t, () => this.prober.stop());
  }

  /** `line` is quoted as for a shell. */
  swarmctl(line: string): Promise<CommandResult> {
    return this.lab.trySwarmctl(this.lab.manager, ...shellCommands(line).flat());
  }

  create(flags = ''): Promise<CommandResult> {
    const listen = flags.includes('LISTEN=') ? '' : '-e LISTEN=80';
    return this.createWith(`-p ${this.port}:80 ${QUICK} ${listen} ${flags}`, ['sh', '-c', SERVER]);
  }

  /** With another server, and no default flags. */
  createWith(flags: string, command: readonly string[]): Promise<CommandResult> {
    const line = `service create -q --name ${this.name} ${flags} ${image('busybox')}`;
    return this.lab.trySwarmctl(this.lab.manager, ...shellCommands(line).flat(), ...command);
  }

  update(flags: string): Promise<CommandResult> {
    return this.swarmctl(`service update -q ${flags} ${this.name}`);
  }

  /** Carries out a remedy, which `advice` must word too. */
  follow({ command = [] }: ApiRemedy, advice: string): Promise<CommandResult> {
    const printed = quotedCommands(advice).find((line) =>
      isDeepStrictEqual(shellCommands(line), [command]),
    );
    assert.ok(printed, `"${command.join(' ')}" is not in: ${advice}`);
    return this.swarmctl(printed.replace('swarmctl', ''));
  }

  sh(host: string, script: string): Promise<string> {
    return this.lab.exec(host, 'sh', '-ec', script);
  }

  /** Runs a `swarmctl` command on the service's container on `host`. */
  onContainer(host: string, command: string, args = ''): Promise<string> {
    return this.sh(host, `swarmctl ${command} $(swarmctl ps -q -f name=${this.name}) ${args}`);
  }

  /** Waits until the client, the findings, the alerts and the dashboard all give this verdict. */
  async agreeOn(serving: boolean): Promise<void> {
    await converges(async () => {
      const probes = await this.prober.succeeds();
      const diagnosis = await this.#get<Diagnosis>(`/findings?object=${this.name}`);
      const alerts = (await this.#get<AlertObject[]>('/alerts')).filter(
        ({ object, kind }) => object.name === this.name && kind === 'not-serving',
      );
      const tone = await this.page.toneOf(this.name);
      const verdicts = {
        probes,
        why: diagnosis.serving,
        verdict: serving ? diagnosis.verdict !== 'failing' : diagnosis.verdict === 'healthy',
        alerts: alerts.length === 0,
        dashboard: tone && tone !== 'bad',
      };
      const isUnanimous = Object.values(verdicts).every((verdict) => verdict === serving);
      assert.ok(isUnanimous, JSON.stringify({ expected: serving, verdicts, diagnosis }, null, 1));
    });
  }

  async #get<T>(path: string): Promise<T> {
    const socket = ['--unix-socket', '/run/swarm/swarmd.sock'];
    return JSON.parse(
      await this.lab.exec(this.lab.manager, 'curl', '-sSf', ...socket, `http://d${path}`),
    );
  }
}
