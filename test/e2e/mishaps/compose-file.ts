import assert from 'node:assert/strict';
import type { ComposeEdit } from '../../../common/api/health/remedies.ts';

type Mapping = Record<string | number, unknown>;

/** The flags whose value is that of a Compose key. */
const SCALARS: Readonly<Record<string, string>> = {
  '--health-cmd': 'healthcheck/test',
  '--health-interval': 'healthcheck/interval',
  '--health-retries': 'healthcheck/retries',
  '--image': 'image',
  '--init': 'init',
  '--mode': 'deploy/mode',
  '--replicas': 'deploy/replicas',
  '--reserve-memory': 'deploy/resources/reservations/memory',
  '--restart-condition': 'deploy/restart_policy/condition',
  '--restart-delay': 'deploy/restart_policy/delay',
  '--rollback-monitor': 'deploy/rollback_config/monitor',
  '--stop-grace-period': 'stop_grace_period',
  '--update-failure-action': 'deploy/update_config/failure_action',
  '--update-listen-timeout': 'deploy/labels/swarm.update.listen-timeout',
  '--update-monitor': 'deploy/update_config/monitor',
  '--update-order': 'deploy/update_config/order',
  '--update-response-timeout': 'deploy/labels/swarm.update.response-timeout',
};
/** The flags that append their value to a list. */
const LISTS: Readonly<Record<string, string>> = {
  '--constraint': 'deploy/placement/constraints',
  '--route': 'x-routes',
  '-p': 'ports',
};
const DEPLOY_FLAGS: Readonly<Record<string, string>> = {
  '-d': '--detach',
  '--no-resolve-image': '--resolve-image=never',
};

/** The Compose file of a stack with the service `web`. */
export class ComposeFile {
  readonly #root: Mapping;

  constructor(root: Mapping) {
    this.#root = root;
  }

  copy(): ComposeFile {
    return new ComposeFile(structuredClone(this.#root));
  }

  /** Escaped against interpolation. */
  get text(): string {
    return JSON.stringify(this.#root).replaceAll('$', '$$$$');
  }

  /** Makes the change that flags of `service create` or `update` make. Returns flags for `stack deploy`. */
  applyFlags(args: readonly string[]): string[] {
    const words = args.flatMap((arg) => /^(--[\w-]+)=(.*)/s.exec(arg)?.slice(1) ?? arg);
    const deployFlags: string[] = [];
    for (let flag = words.shift(); flag; flag = words.shift()) {
      const deployFlag = DEPLOY_FLAGS[flag];
      if (deployFlag) deployFlags.push(deployFlag);
      else if (flag === '--force')
        this.#change(pathOf('environment/FORCED'), (n) => Number(n ?? 0) + 1);
      else this.#applyFlag(flag.replace(/-add$/, ''), words.shift() ?? '');
    }
    return deployFlags;
  }

  applyEdit({ path, port, value }: ComposeEdit): void {
    this.#change(path, (old) => {
      if (!port) return value ?? undefined;
      return (old as string[]).flatMap((entry) => {
        const [published, target] = entry.split(':');
        if (`${target}/tcp` !== port) return entry;
        return value === null ? [] : `${published}:${value}`;
      });
    });
  }

  #applyFlag(flag: string, value: string): void {
    const set = (key: string, to: unknown): void => this.#change(pathOf(key), () => to);
    const append = (key: string, item: unknown): void =>
      this.#change(pathOf(key), (old = []) => [...(old as unknown[]), item]);
    const [scalar, list] = [SCALARS[flag], LISTS[flag]];
    if (scalar) set(scalar, value);
    else if (list) append(list, value);
    else if (flag === '-e' || flag === '--env') {
      const [name, text] = value.split(/=(.*)/s);
      set(`environment/${name}`, text);
    } else if (flag === '--mount') {
      const [, source, target] = /src=([^,]+),dst=([^,]+)/.exec(value) ?? [];
      append('volumes', { type: 'bind', source, target, read_only: true });
    } else assert.fail(`add the Compose key of ${flag} to this file`);
  }

  #change(path: ComposeEdit['path'], next: (old: unknown) => unknown): void {
    let owner = this.#root;
    for (const key of path.slice(0, -1)) {
      owner[key] ??= {};
      owner = owner[key] as Mapping;
    }
    const key = path.at(-1) as string;
    owner[key] = next(owner[key]);
  }
}

function pathOf(key: string): string[] {
  return ['services', 'web', ...key.split('/')];
}
