import type { ApiRemedy } from '../api/health/remedies.ts';
import type { Route } from '../edge/routes/route.ts';
import type { Scalar } from './settings.ts';
import type { Subject } from './subject.ts';

/** A remedy is data: an action, its object, and any setting. `advise` words it. */
export type Remedy = SpecRemedy | ServiceRemedy | SecretRemedy | VersionRemedy | CommandRemedy;

/** A `check` of `PATH` is a placeholder. */
export type RouteChange =
  | { readonly port: number }
  | { readonly check: string }
  | { readonly protocol: 'http' | 'h2c' | 'https' }
  | { readonly tls: 'acme' | 'internal' };

export type Values = Readonly<Partial<Record<Scalar, string | number>>>;

/** A change to a service's spec. */
export type SpecRemedy = {
  readonly service: Subject;
  /** The service cannot converge yet, so the command must not wait. */
  readonly detaches?: boolean;
} & (
  | { readonly action: 'set'; readonly values: Values }
  /** The user chooses the value. */
  | { readonly action: 'raise' | 'change'; readonly setting: Scalar }
  | {
      readonly action: 'change-routes';
      readonly routes: readonly Route[];
      readonly to: RouteChange;
    }
  | { readonly action: 'add-route'; readonly route: Route }
  | { readonly action: 'remove-route'; readonly name: string }
  /** `port` and `to` are targets, such as `80/tcp`. */
  | { readonly action: 'unpublish'; readonly port: string }
  | {
      readonly action: 'republish';
      readonly port: string;
      readonly to: string;
      readonly entries: readonly PortEntry[];
    }
  /** Without `to`, the constraint is removed. */
  | {
      readonly action: 'replace-constraint';
      readonly constraints: readonly string[];
      readonly from: string;
      readonly to?: string;
    }
);

export interface PortEntry {
  /** 0 for a dynamic port. */
  readonly published: number;
  readonly isHostMode: boolean;
}

/** An operation on a service that depends on how it is deployed. */
export interface ServiceRemedy {
  readonly action:
    | 'retry'
    | 'restart'
    | 'start'
    | 'stop'
    | 'roll-back'
    | 'accept-release'
    | 'skip-response-check'
    | 'send-login';
  readonly service: Subject;
}

export interface SecretRemedy {
  readonly action: 'rotate-secret';
  readonly secret: string;
  /** The stack whose deploys make the secret's versions. */
  readonly stack: string | undefined;
}

/** Gives a service the latest version of a secret or config. */
export interface VersionRemedy {
  readonly action: 'use-latest';
  readonly service: Subject;
  readonly kind: 'secret' | 'config';
  readonly name: string;
}

/** A command that is the same for stacks and plain services. */
export interface CommandRemedy {
  readonly action: CommandAction;
  readonly args: readonly string[];
}

export type CommandAction =
  | 'run-job'
  | 'resume-job'
  | 'reset-schedule'
  | 'undo-rollback'
  | 'promote-canary'
  | 'renew-certificate'
  | 'activate-node'
  | 'remove-node'
  | 'move-volume'
  | 'adopt-copy'
  | 'adopt-older-copy'
  | 'release-volume'
  | 'create-empty-volume'
  | 'promote-standby'
  | 'discard-standby'
  | 'cancel-promotion'
  | 'restore-backup';

/** A remedy in words, and for programs. */
export interface Rendered extends Omit<ApiRemedy, 'action'> {
  /** An imperative clause. With a `command`, the words before it. */
  readonly text: string;
  /** The words after the command. */
  readonly after?: string;
}
