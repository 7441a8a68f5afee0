import { nodeName, type StringMap, type Volume } from '../model.ts';
import type { CopiedBind } from './data-uses.ts';
import type { Scope } from './scope.ts';

export interface Location {
  readonly nodeId: string;
  readonly name: string;
  /** `HOSTNAME/NAME` */
  readonly text: string;
}

export interface VolumeCopy {
  readonly from: Location;
  readonly to: Location;
  readonly labels: StringMap;
  /** `replace` supersedes an outdated copy, `fill` only an empty volume, and `keep` nothing. */
  readonly action: 'replace' | 'fill' | 'keep';
  /** A task must have started with it for the import to succeed. */
  readonly isServed: boolean;
  readonly bind?: CopiedBind | undefined;
  /** The source IDs of the services that can write to it. */
  readonly writers: readonly string[];
  /** The `inheritedName` of each of their replicas. */
  readonly hostnames: readonly string[];
}

export interface DataPlan {
  readonly copies: VolumeCopy[];
  /** Volumes with driver options: they are defined again, and their data stays where it is. */
  readonly definitions: { readonly to: Location; readonly volume: Volume }[];
  /** Host paths that the user has provided. */
  readonly binds: { readonly from: Location; readonly to: Location }[];
  /** Unused copies that the plan no longer has a place for. */
  readonly obsolete: Location[];
}

export const emptyDataPlan = (): DataPlan => ({
  copies: [],
  definitions: [],
  binds: [],
  obsolete: [],
});

export function locate(swarm: Scope['source' | 'target'], nodeId: string, name: string): Location {
  return {
    nodeId,
    name,
    text: `${nodeName(swarm, nodeId)}${name.startsWith('/') ? ':' : '/'}${name}`,
  };
}
