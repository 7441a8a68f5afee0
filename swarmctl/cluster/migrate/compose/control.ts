// Reads, stops and starts the containers of a Compose project.

import { setTimeout as delay } from 'node:timers/promises';
import { errorMessage } from '../../../../common/base/errors.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { type ApiClient, ApiError, filtersQuery, ignoreNotFound } from '../../../client/client.ts';
import { serviceName } from '../../../stack/convert/scope.ts';
import { sortedBy } from '../../../stack/convert/values.ts';
import { type Container, LABELS, type Volume } from '../model.ts';
import type { Writer } from '../plan/batch.ts';
import { listed, unique } from '../plan/scope.ts';
import { type Workload, workloadOf } from '../plan/workloads.ts';
import type { Session, SourceControl } from '../session.ts';
import { say } from '../session.ts';
import { SIGKILL_STATUS, waitUntilRunning } from '../source/writers.ts';
import {
  COMPOSE_LABELS,
  type ComposeContainer,
  type ComposeService,
  type ComposeStop,
  type DescribedService,
  describeService,
  isRunning,
  lastStart,
  type ProjectScope,
} from './as-swarm.ts';

const RETRY_MS = 1_000;

export class ComposeControl implements SourceControl {
  readonly #api: ApiClient;
  readonly #project: ProjectScope;

  constructor(api: ApiClient, project: ProjectScope) {
    this.#api = api;
    this.#project = project;
  }

  /** Throws CliError if the project has no containers. */
  async describe(): Promise<DescribedService[]> {
    const services = await this.#read();
    if (services.length > 0) return services.map((one) => describeService(this.#project, one));
    const all = await this.#api.get<Container[]>('/containers/json', { all: 1 });
    const others = unique(
      all.flatMap(({ Labels }) => Labels?.[COMPOSE_LABELS.project] ?? []),
    ).sort();
    const choice = others.length > 0 ? `name one of ${listed(others)} with -p, or ` : '';
    throw new CliError(
      `the source has no containers of the Compose project ${this.#project.name}: ${choice}run "docker compose create" there`,
    );
  }

  async inspect(serviceId: string): Promise<DescribedService> {
    const [service] = await this.#read([serviceId]);
    if (service) return describeService(this.#project, service);
    throw new CliError(
      `the containers of ${serviceId} were removed at the source: run "docker compose create" there`,
    );
  }

  async stop({ target }: Session, writers: readonly Writer[]): Promise<void> {
    const services = await this.#read(idsOf(writers));
    for (const service of services) await this.#record(service, target.cluster.ID);
    for (const tier of tiersOf(services).reverse()) {
      await Promise.all(
        tier
          .flatMap(({ containers }) => containers)
          .map(async ({ Id, HostConfig }) => {
            // `always` would start the old copy again at the next boot.
            if (HostConfig.RestartPolicy.Name === 'always')
              await this.#setRestart(Id, 'unless-stopped');
            await this.#api.post(`/containers/${Id}/stop`);
          }),
      );
    }
  }

  async start(session: Session, writers: readonly Writer[]): Promise<void> {
    const failures: unknown[] = [];
    for (const tier of tiersOf(await this.#read(idsOf(writers)))) {
      // The rest of the project may serve without one of its services.
      await Promise.all(
        tier.map((one) =>
          this.#start(session, one).catch((error: unknown) => failures.push(error)),
        ),
      );
    }
    if (failures.length > 0) throw failures[0];
  }

  async wasKilled(_session: Session, { service }: Workload): Promise<boolean> {
    const { tasks } = await this.inspect(service.ID);
    return tasks.some(({ Status }) => Status.ContainerStatus?.ExitCode === SIGKILL_STATUS);
  }

  async #start(session: Session, service: ComposeService): Promise<void> {
    const { key, containers, stop } = service;
    await Promise.all(
      containers.map(async ({ Id }) => {
        if (stop?.restartsAlways) await this.#setRestart(Id, 'always');
        await this.#startContainer(Id);
      }),
    );
    const workload = workloadOf(session.source, describeService(this.#project, service).service);
    await waitUntilRunning(session, workload, containers.length).catch((error: unknown) => {
      if (stop?.wasRunning) throw error;
      say(session, `WARNING: ${errorMessage(error)}`);
    });
    await this.#api.delete(`/volumes/${this.#recordName(key)}`).catch(ignoreNotFound);
  }

  /** Retries, since a cluster on the same machine frees its ports a moment after the stack has gone. */
  async #startContainer(id: string): Promise<void> {
    const deadline = performance.now() + IMPORT_LIMITS.portRelease.max * 1000;
    for (;;) {
      try {
        return void (await this.#api.post(`/containers/${id}/start`));
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 500) || performance.now() > deadline)
          throw error;
      }
      await delay(RETRY_MS);
    }
  }

  async #setRestart(id: string, Name: string): Promise<void> {
    await this.#api.post(`/containers/${id}/update`, { body: { RestartPolicy: { Name } } });
  }

  /** A container's labels cannot change, so an empty volume carries the record. */
  async #record(service: ComposeService, target: string): Promise<void> {
    const { key, containers, stop: earlier } = service;
    if (earlier?.startedAt === lastStart(service)) return;
    const stop: ComposeStop = {
      startedAt: lastStart(service),
      target,
      wasRunning: earlier?.wasRunning || isRunning(service),
      restartsAlways:
        earlier?.restartsAlways || containers[0].HostConfig.RestartPolicy.Name === 'always',
    };
    const Name = this.#recordName(key);
    if (earlier) await this.#api.delete(`/volumes/${Name}`);
    await this.#api.post('/volumes/create', {
      body: { Name, Labels: { [LABELS.stopped]: JSON.stringify(stop) } },
    });
  }

  #recordName(key: string): string {
    return `swarmctl-import-stopped.${this.#project.name}.${key}`;
  }

  async #read(serviceIds?: readonly string[]): Promise<ComposeService[]> {
    const { name } = this.#project;
    const filters = filtersQuery([
      `label=${COMPOSE_LABELS.project}=${name}`,
      `label=${COMPOSE_LABELS.oneOff}=False`,
    ]);
    const all = sortedBy(
      await this.#api.get<Container[]>('/containers/json', { all: 1, ...filters }),
      ({ Id }) => Id,
    );
    const services: ComposeService[] = [];
    for (const [key, group] of groupBy(
      all,
      ({ Labels }) => Labels?.[COMPOSE_LABELS.service] ?? '',
    )) {
      if (serviceIds && !serviceIds.includes(serviceName(name, key))) continue;
      const containers: ComposeContainer[] = [];
      for (const { Id } of group) containers.push(await this.#api.get(`/containers/${Id}/json`));
      const volume = await this.#api
        .get<Volume>(`/volumes/${this.#recordName(key)}`)
        .catch(ignoreNotFound);
      const record = volume?.Labels?.[LABELS.stopped];
      const [first, ...others] = containers;
      if (first)
        services.push({
          key,
          containers: [first, ...others],
          stop: record ? JSON.parse(record) : undefined,
        });
    }
    return services;
  }
}

const idsOf = (writers: readonly Writer[]): string[] =>
  writers.map(({ workload }) => workload.service.ID);

/** Each service comes after its dependencies. */
function tiersOf(services: readonly ComposeService[]): ComposeService[][] {
  const waits = ({ containers: [{ Config }] }: ComposeService) =>
    (Config.Labels[COMPOSE_LABELS.dependencies] ?? '')
      .split(',')
      .some((entry) => services.some(({ key }) => key === entry.split(':')[0]));
  const later = services.filter(waits);
  if (later.length === services.length) return [later];
  return [services.filter((one) => !later.includes(one)), ...tiersOf(later)];
}
