import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import {
  createServer,
  get,
  type IncomingMessage,
  type RequestOptions,
  type Server,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { connect } from 'node:tls';
import { type Clock, systemClock } from '../../../../common/async/clock.ts';
import { Listeners } from '../../../../common/async/listeners.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { PortOverride } from '../../../../netdriver/bridge/port-override.ts';
import { syscall } from '../../../../netdriver/kernel/syscalls.ts';
import { ProxyDirectory } from '../../../../netdriver/proxy/directory.ts';
import { OnDemandProxy } from '../../../../netdriver/proxy/on-demand.ts';
import { RuntimeApi } from '../../../../netdriver/proxy/runtime-api.ts';
import type {
  RoutedTask,
  RouteTable,
  WakeSignal,
  WakeSignals,
} from '../../../../netdriver/proxy/types.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';

const CLONE_NEWNET = 0x40000000;
const SPEED = 20;
const LONGEST_PAUSE_MS = 10_000;
const SERVER = /\w+(?=:127)/g;
const ENABLED_SERVER = /\w+(?=:127\S+ \S+ \d 0 )/g;

/** Shortens polls and pauses, but not the timeout of runtime commands. */
const fastClock: Clock = {
  now: systemClock.now,
  monotonic: () => systemClock.monotonic() * SPEED,
  setTimer: (ms, fn) => systemClock.setTimer(ms > LONGEST_PAUSE_MS ? ms : ms / SPEED, fn),
};

/** The entry proxy with a real HAProxy and local tasks. Moves this process to a new network namespace. */
export class EntryNode {
  readonly directory: ProxyDirectory;
  proxy: OnDemandProxy;
  namespace = `/proc/${process.pid}/ns/net`;
  isComplete = true;
  readonly wakes: Record<WakeSignal, ReadonlySet<string>> = {
    requested: new Set(),
    started: new Set(),
  };
  private tasks: readonly RoutedTask[] = [];
  private readonly changes = new Listeners();

  private constructor(
    private readonly t: TestContext,
    readonly runDir: string,
    private readonly program: string,
  ) {
    this.directory = new ProxyDirectory(runDir);
    this.proxy = this.createProxy();
  }

  static async start(
    t: TestContext,
    program: string,
    { isInstalled = true } = {},
  ): Promise<EntryNode> {
    syscall('unshare', CLONE_NEWNET);
    execFileSync('ip', ['link', 'set', 'lo', 'up']);
    const node = new EntryNode(t, await tempDir(t), program);
    if (isInstalled) node.install();
    node.setTasks(await node.task('one'));
    onEnd(t, () => node.proxy.stop().finally(() => node.directory.remove()));
    await node.proxy.start();
    return node;
  }

  /** `prelude` is a shell command that runs before each invocation. */
  install(prelude = ''): void {
    writeFileSync(
      join(this.runDir, 'haproxy'),
      `#!/bin/sh\n${prelude}\nexec ${this.program} "$@"\n`,
      { mode: 0o755 },
    );
  }

  async restartDaemon(): Promise<void> {
    await this.proxy.stop();
    this.proxy = this.createProxy();
    await this.proxy.start();
  }

  async reboot(): Promise<void> {
    await this.proxy.stop();
    await this.directory.remove();
    await this.restartDaemon();
  }

  /** Answers with its ID. The response to `/stream` never ends. */
  async task(taskId: string): Promise<RoutedTask & { server: Server }> {
    const server = createServer({ keepAliveTimeout: 0 }, ({ url }, response) =>
      url === '/stream' ? response.write(taskId) : response.end(taskId),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onEnd(this.t, () => server.close().closeAllConnections());
    const ports = new Map([[80, (server.address() as AddressInfo).port]]);
    return { taskId, address: '127.0.0.1', ports, isReady: true, server };
  }

  /** Those of service `a`. */
  setTasks(...tasks: RoutedTask[]): void {
    this.tasks = tasks;
    this.changes.emit();
  }

  /** Resolves when only a worker with these routes accepts connections. */
  async serve(table: RouteTable): Promise<void> {
    const previous = this.pids().at(-1);
    this.proxy.setRoutes(table);
    const count = [...table.hosts.values()].flatMap((host) => host.routes).length;
    await eventually(async () => {
      assert.equal((await this.proxy.stats()).length, count, this.proxy.error());
      assert.notEqual(this.pids().at(-1), previous);
      for (const id of this.directory.workerIds().slice(-2, -1)) {
        assert.doesNotMatch(await this.query(id, 'show stat -1 1 -1'), /^entry,.*,OPEN,/m);
      }
    });
  }

  currentPid(): number {
    return this.pids().at(-1) ?? assert.fail('HAProxy does not run');
  }

  pids(): number[] {
    const ids = this.directory.exists() ? this.directory.workerIds() : [];
    return ids.flatMap((id) => this.directory.pidOf(id) ?? []);
  }

  /** Waits until these tasks are the current worker's only servers, and no old worker enables another. */
  hasServers(...taskIds: string[]): Promise<void> {
    return eventually(async () => {
      const [current = assert.fail('no worker'), ...old] = this.directory.workerIds().reverse();
      // HAProxy 2.4 cannot delete the servers of its configuration file.
      const keepsDisabled = /^Version: 2\.4/m.test(await this.query(current, 'show info'));
      const servers = await this.servers(current, keepsDisabled ? ENABLED_SERVER : SERVER);
      assert.deepEqual(servers, new Set(taskIds));
      for (const id of old) {
        for (const server of await this.servers(id, ENABLED_SERVER))
          assert.ok(servers.has(server), server);
      }
    });
  }

  request(host: string, options: RequestOptions = {}): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      get({ host: '127.0.0.1', agent: false, headers: { host }, ...options }, resolve).on(
        'error',
        reject,
      );
    });
  }

  /** The body, or the status of a failure. */
  async get(host: string, options: RequestOptions = {}): Promise<string | number | undefined> {
    const response = await this.request(host, options);
    const body = await text(response);
    return response.statusCode === 200 ? body : response.statusCode;
  }

  async certificate(servername: string): Promise<string> {
    const socket = connect({ host: '127.0.0.1', port: 443, servername, rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const pem = String(socket.getPeerX509Certificate());
    socket.destroy();
    return pem;
  }

  private async servers(id: string, pattern: RegExp): Promise<Set<string>> {
    return new Set((await this.query(id, 'show servers state')).match(pattern));
  }

  private query(id: string, command: string): Promise<string> {
    return new RuntimeApi(systemClock, this.directory.workerFile(id, 'sock')).query(command);
  }

  private createProxy(): OnDemandProxy {
    const routedTasks = {
      namespace: () => this.namespace,
      isComplete: () => this.isComplete,
      of: (serviceId: string) => (serviceId === 'a' ? this.tasks : []),
      onChange: (listener: () => void) => this.changes.add(listener),
    };
    const wakes: WakeSignals = {
      publish: (signal, serviceIds) => {
        this.wakes[signal] = serviceIds;
      },
      read: (signal) => this.wakes[signal],
      onChange: () => () => {},
    };
    const { runDir } = this;
    const portOverride = new PortOverride({
      clock: fastClock,
      kernel: { reservePort: () => assert.fail('no port is published') },
      firewall: { setOverriddenPorts: async () => {} },
    });
    return new OnDemandProxy(
      {
        clock: fastClock,
        logger: silentLogger,
        routedTasks,
        portOverride,
        wakes,
        searchPath: runDir,
      },
      { runDir, stateDir: runDir },
    );
  }
}
