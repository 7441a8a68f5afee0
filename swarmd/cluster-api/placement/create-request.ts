import { JsonReader } from '../../../common/formats/json/reader.ts';
import { checkRequestLimits, type HostConfig } from '../../../worker/index.ts';
import { containerCreateFromApi } from '../../api/convert/engine/container-create.ts';
import type { Found } from '../../node-rpc/names.ts';
import { type ContainerFacts, cpusOf, hostPorts, replacedBy } from '../../node-rpc/server/facts.ts';
import type { PlacementRequest } from './placement.ts';
import {
  labelsOfRules,
  parseRule,
  parseRules,
  type Rule,
  refuseRescheduling,
  rulesOfLabels,
  splitRules,
} from './rules.ts';

/** The cluster state needed to resolve the names in a request. */
export interface NameContext {
  readonly locate: (container: string) => Promise<Found>;
  /** The reference that resolves to a network on every node; undefined for node-local networks. */
  readonly everywhere: (network: string) => string | undefined;
  /** The ID of the manager that received the request. */
  readonly ownId: string;
  /** The containers of all nodes. */
  readonly containers: readonly ContainerFacts[];
}

export interface CreateRequest {
  readonly placement: PlacementRequest;
  /** The body to forward: without placement rules, and with node-local names. */
  readonly body: Record<string, unknown>;
}

/** Reads the body of POST /containers/create. `node` is the `NODE/` prefix of the new name, or ''. */
export async function readCreateRequest(
  json: JsonReader,
  node: string,
  context: NameContext,
): Promise<CreateRequest> {
  const request = containerCreateFromApi(json);
  // The node checks again, but each link and volume costs this manager a lookup first.
  checkRequestLimits(request);
  const { Env, HostConfig: host = {}, Image, Labels } = request;
  refuseRescheduling(Env ?? [], Labels ?? {});
  const { env, rules } = splitRules(Env ?? []);
  const labelled = rulesOfLabels(Labels ?? {});
  const all = {
    constraints: [...labelled.constraints, ...rules.constraints],
    affinities: [...labelled.affinities, ...rules.affinities],
  };
  const names = new NodeNames(context, node);
  if (needsThisManager(host, Labels ?? {}))
    names.stay('the manager that received the request', context.ownId);
  const hostChanges = await names.hostConfig(host);
  const endpoints = json.object('NetworkingConfig')?.map('EndpointsConfig');
  const networks = (endpoints?.names ?? []).map((name) => [names.network(name), name] as const);
  return {
    placement: {
      image: Image,
      constraints: [...parseRules('constraints', all.constraints), ...names.rules],
      affinities: parseRules('affinities', all.affinities),
      cpus: cpusOf(host),
      memory: host.Memory ?? 0,
      ports: hostPorts(host),
      volumes: names.volumes,
      networks: names.networks,
      replaced: replacedBy(Labels ?? {}, context.containers),
    },
    body: withFields(json, {
      Env: env,
      Labels: { ...Labels, ...labelsOfRules(all) },
      HostConfig: withFields(json.object('HostConfig'), hostChanges),
      NetworkingConfig: {
        EndpointsConfig: Object.fromEntries(
          networks.map(([own, name]) => [own, endpoints?.value(name) ?? {}]),
        ),
      },
    }),
  };
}

/**
 * Some containers must run on the manager that received the request: Testcontainers looks for its
 * ports there, and a mount of the cluster socket needs a manager.
 */
function needsThisManager({ Binds, Mounts }: HostConfig, labels: Readonly<Record<string, string>>) {
  const sources = [
    ...(Binds ?? []).map((bind) => bind.split(':')[0]),
    ...(Mounts ?? []).map(({ Source }) => Source),
  ];
  return (
    labels['org.testcontainers'] === 'true' ||
    sources.some((source) => source?.endsWith('/cluster.sock'))
  );
}

/** Translates cluster names to node-local ones, and collects the placement rules that they imply. */
class NodeNames {
  readonly #context: NameContext;
  readonly rules: Rule[] = [];
  readonly volumes: string[] = [];
  readonly networks: string[] = [];

  constructor(context: NameContext, node: string) {
    this.#context = context;
    if (node) this.rules.push(parseRule(`node==${node}`));
  }

  async hostConfig(host: HostConfig): Promise<Record<string, unknown>> {
    const { NetworkMode, PidMode, IpcMode, VolumesFrom, Links, Binds, Mounts } = host;
    const changes: Record<string, unknown> = {};
    for (const [key, mode] of Object.entries({ NetworkMode, PidMode, IpcMode })) {
      if (!mode) continue;
      const [, other] = /^container:(.+)$/.exec(mode) ?? [];
      if (other) changes[key] = `container:${await this.#container(other)}`;
      else if (key === 'NetworkMode') changes[key] = this.network(mode);
    }
    for (const [key, list] of Object.entries({ VolumesFrom, Links })) {
      if (list?.length) changes[key] = await Promise.all(list.map((one) => this.#first(one)));
    }
    if (Binds?.length) changes['Binds'] = Binds.map((bind) => this.#bind(bind));
    if (Mounts?.length) {
      changes['Mounts'] = Mounts.map((mount) =>
        mount.Type === 'volume' && mount.Source
          ? { ...mount, Source: this.#volume(mount.Source) }
          : mount,
      );
    }
    return changes;
  }

  network(text: string): string {
    const name = this.#own(text);
    const known = this.#context.everywhere(name);
    if (known !== undefined && name === text) return known;
    this.networks.push(name);
    return name;
  }

  /** Resolves the container in `CONTAINER:…`. */
  async #first(text: string): Promise<string> {
    const [container = '', ...rest] = text.split(':');
    return [await this.#container(container), ...rest].join(':');
  }

  stay(where: string, nodeId: string): void {
    const holdsFor = (values: readonly string[]) => values.includes(nodeId);
    this.rules.push({
      key: 'node',
      text: `node==${where}`,
      value: nodeId,
      isSoft: false,
      holdsFor,
    });
  }

  /** Containers can share namespaces, volumes and links only on one node. */
  async #container(text: string): Promise<string> {
    const { id, node } = await this.#context.locate(text);
    this.stay(`${node.name}, where container ${text} is`, node.id);
    return id;
  }

  #bind(text: string): string {
    const [source = '', ...rest] = text.split(':');
    if (source.startsWith('/') || rest.length === 0) return text;
    return [this.#volume(source), ...rest].join(':');
  }

  #volume(text: string): string {
    const name = this.#own(text);
    this.volumes.push(name);
    return name;
  }

  /** Strips `NODE/` from a name, and constrains placement to that node. */
  #own(text: string): string {
    const slash = text.indexOf('/');
    if (slash < 0) return text;
    this.rules.push(parseRule(`node==${text.slice(0, slash)}`));
    return text.slice(slash + 1);
  }
}

/** Overrides fields of a request object, matching their names case-insensitively. */
export function withFields(
  json: JsonReader = new JsonReader({}),
  changes: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const replaced = new Set(Object.keys(changes).map((name) => name.toLowerCase()));
  const kept = json.names.filter((name) => !replaced.has(name.toLowerCase()));
  return { ...Object.fromEntries(kept.map((name) => [name, json.value(name)])), ...changes };
}
