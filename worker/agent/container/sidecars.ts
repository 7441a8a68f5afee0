import { sleep } from '../../../common/async/clock.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import { SIDECAR_COMPLETED } from '../../../common/workloads/tasks/errors.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import {
  Sidecar_Completion as Completion,
  type ContainerSpec,
  type Sidecar,
} from '../../../proto/gen/swarm/specs.ts';
import { type SidecarStatus, TaskReason } from '../../../proto/gen/swarm/types.ts';
import { EXPOSED_TIMEOUT_MS } from '../../engine/container/health/expected-server.ts';
import { withReason } from '../../engine/failure-reason.ts';
import { type Report, SidecarError, TemporaryError } from '../controller.ts';
import { awaitsStart } from './container-wait.ts';
import { TaskContainer, type TaskContainerComponents } from './task-container.ts';

const LISTEN_POLL_MS = 50;

interface Components extends TaskContainerComponents {
  readonly netdriver: Pick<NetDriverApi, 'listeners'>;
}

interface Member {
  readonly sidecar: Sidecar;
  readonly container: TaskContainer;
}

/** Starts and watches the sidecars of one task. The caller aborts each signal to end leftover waits. */
export class Sidecars {
  readonly #components: Components;
  readonly #main: TaskContainer;
  readonly #members: readonly Member[];

  constructor(components: Components, task: Task, main: TaskContainer) {
    this.#components = components;
    this.#main = main;
    this.#members = sidecarsIn(task.spec).map((sidecar) => {
      const spec = sidecar.container as ContainerSpec;
      return { sidecar, container: new TaskContainer(components, { task, spec, sidecar }) };
    });
  }

  get containers(): TaskContainer[] {
    return this.#members.map(({ container }) => container);
  }

  async prepare(signal: AbortSignal, reportProgress: (progress: string) => void): Promise<void> {
    for (const one of this.containers)
      await named(one, signal, one.prepare(signal, reportProgress));
  }

  /** Resolves when all are ready, or the main container has exited. `onStarted` precedes the last wait. */
  async start(signal: AbortSignal, report: Report, onStarted: () => void): Promise<void> {
    if (this.#members.length === 0) return onStarted();
    const main = this.#main;
    const ready = async (members: readonly Member[]) => {
      for (const one of members) {
        report(`waiting for sidecar ${one.sidecar.name}`);
        await this.during(Promise.race([main.wait(signal), this.#untilReady(one, signal)]), signal);
      }
    };
    for (const { sidecar, container } of this.#members) {
      if (sidecar.awaitsMain) await this.during(main.untilHealthy(signal), signal);
      await ready(this.#members.filter((one) => sidecar.awaits.includes(one.sidecar.name)));
      if (!main.isAlive) return;
      try {
        await named(container, signal, container.start(signal, report));
      } catch (error) {
        // The namespace to join ends with the main container.
        if (await main.exitsSoon(signal)) return;
        throw error;
      }
    }
    onStarted();
    await ready(this.#members);
    report('starting');
  }

  /** Settles like `work`, unless a sidecar that has been started fails first. */
  during<T>(work: Promise<T>, signal: AbortSignal, report?: Report): Promise<T> {
    const watch = async ({ sidecar, container }: Member) => {
      await container.wait(signal, report);
      if (sidecar.completion === Completion.NEVER)
        throw withReason(new Error(SIDECAR_COMPLETED), TaskReason.EXITED);
      report?.();
    };
    const watches = this.#members
      .filter(({ container }) => !awaitsStart(container.find()))
      // A prune may remove a sidecar that has completed.
      .filter(
        ({ sidecar, container }) => container.find() || sidecar.completion === Completion.NEVER,
      )
      .map((one) => named(one.container, signal, watch(one)));
    return Promise.race([work, Promise.all(watches).then(() => work)]);
  }

  /** Whether a sidecar has exited that must run as long as the task. */
  get hasFailed(): boolean {
    return this.#members.some(
      ({ sidecar, container }) =>
        !container.isAlive &&
        (sidecar.completion === Completion.NEVER || container.find()?.state.exitCode),
    );
  }

  status(): SidecarStatus[] {
    return this.containers.flatMap((one) => {
      const found = one.find();
      if (!found) return [];
      const { name, localOnlyImageBytes } = one;
      const { exitCode, status } = found.state;
      return {
        name,
        containerId: found.id,
        exitCode,
        hasExited: status === 'exited',
        localOnlyImageBytes,
      };
    });
  }

  #untilReady({ sidecar, container }: Member, signal: AbortSignal): Promise<void> {
    if (sidecar.completion === Completion.REQUIRED)
      return named(container, signal, container.wait(signal));
    if (container.hasHealthCheck) return named(container, signal, container.untilHealthy(signal));
    return this.#untilListening(container, signal);
  }

  /** Gives a sidecar the short wait for an exposed port that the engine gives a main container. */
  async #untilListening(container: TaskContainer, signal: AbortSignal): Promise<void> {
    const { clock, netdriver } = this.#components;
    const exposed = Object.keys(container.require().config.ExposedPorts ?? {});
    const listens = () =>
      netdriver
        .listeners(this.#main.require().id)
        ?.some(({ port, protocol }) => exposed.includes(`${port}/${protocol}`));
    const deadline = clock.monotonic() + EXPOSED_TIMEOUT_MS;
    while (exposed.length > 0 && !listens() && clock.monotonic() < deadline)
      await sleep(clock, LISTEN_POLL_MS, signal);
  }
}

/** Names the sidecar in a failure of `work`. */
async function named(
  { name }: TaskContainer,
  signal: AbortSignal,
  work: Promise<void>,
): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (error === signal.reason || error instanceof TemporaryError) throw error;
    throw new SidecarError(name, error);
  }
}
