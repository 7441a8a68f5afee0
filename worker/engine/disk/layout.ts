// The row of `system df` for each path in the state directory. See docs/reference/disk-space.md.
import type { StorageEntry, StorageKind } from '../../../common/api/data/storage.ts';

/** The facts that a path does not tell. */
export interface LayoutFacts {
  /** The numbers of containerd's snapshots that are containers' writable layers. */
  readonly writableLayers: ReadonlySet<string>;
  readonly keptCopies: ReadonlySet<string>;
  /** Volume names, by the name of a standby copy's directory or journal. */
  readonly standbys: ReadonlyMap<string, string>;
}

type Owner = Omit<StorageEntry, 'Size'>;
type Rule = StorageKind | ((captured: string, facts: LayoutFacts) => Owner);

/** The first match applies. */
const LAYOUT: readonly (readonly [RegExp, Rule])[] = [
  [
    /^containerd\/[^/]+\/snapshots\/([^/]+)/,
    (id, { writableLayers }) => ({ Kind: writableLayers.has(id) ? 'containers' : 'images' }),
  ],
  [
    /^volumes\/([^./][^/]*)/,
    (Name, { keptCopies }) => ({ Kind: keptCopies.has(Name) ? 'kept-copies' : 'volumes', Name }),
  ],
  [/^volumes\/\.snapshots\/([^/]+)/, (Name) => ({ Kind: 'snapshots', Name })],
  [
    /^volumes\/\.standby\/(?!catalog\.json)([^/]+)/,
    (dir, { standbys }) => ({ Kind: 'standby-copies', Name: standbys.get(dir) ?? dir }),
  ],
  [/^(volumes\/\.staging\/|recovery\/|\.removed-|build\/build-)/, 'staging'],
  [/^containerd\/io\.containerd\.content[^/]+\/[^/]+\//, 'image-content'],
  [/^containers\/[^/]+\/[^/]+\.log/, 'container-logs'],
  [/^containers\//, 'containers'],
  // A prune leaves these directories, and BuildKit's databases.
  [/^(build\/contexts(\/blobs|\/trees)?$|buildkit\/)/, 'node-state'],
  [/^build\//, 'build-cache'],
  [/^task-logs\//, 'task-logs'],
  [/^log-spools\//, 'log-spools'],
  [/^restic\//, 'backup-cache'],
  [/^(reserve|swarm\/raft\/log\/RESERVE)$/, 'reserves'],
  [/^swarm\/raft\//, 'raft'],
  [/^audit\//, 'audit'],
  [/^(containerd|engine\.db|swarm|network|dashboard|volumes)($|[/.])/, 'node-state'],
  [/^(daemon-id|format|write-probe|[^/]+\.json)$/, 'node-state'],
  // The directories of the rows above, so that an empty one shows no row.
  [/^(|audit|build|buildkit|containers|log-spools|recovery|restic|task-logs)$/, 'node-state'],
];

/** `path` is relative to the state directory. */
export function ownerOf(path: string, facts: LayoutFacts): Owner {
  for (const [pattern, rule] of LAYOUT) {
    const match = pattern.exec(path);
    if (match) return typeof rule === 'string' ? { Kind: rule } : rule(match[1] ?? '', facts);
  }
  return { Kind: 'unknown' };
}
