// The vocabulary of a scenario: one routed service in a stack, and what its user does to it.

export const RESPONSE_TIMEOUT_MS = 3_000;
export const LISTEN_TIMEOUT_MS = 18_000;

/** They answer in time, although `migrating` needs more than four response timeouts. */
export const GOOD = ['good', 'slow', 'migrating', 'forbidden'] as const;
export const BAD = ['error', 'bad-request', 'unavailable', 'not-listening', 'crash'] as const;
/** How an image behaves. An `api` works, but has no page at `/`. */
export type Nature = (typeof GOOD)[number] | (typeof BAD)[number] | 'api';
export type Image = `${Nature}:${number}`;

export const OPEN_PORTS: readonly number[] = [80, 81];
export const CLOSED_PORT = 82;
/** No image speaks it. */
export const WRONG_PROTOCOL = 'https';

/** The part of a release that a task has. */
export interface Build {
  readonly image: Image;
  /** The routes' target. */
  readonly port: number;
  /** 0 for none. */
  readonly published: number;
}

export interface Release extends Build {
  readonly protocol: 'http' | 'h2c' | 'https';
}

export interface Setup {
  readonly image: Image;
  readonly replicas: number;
  readonly order: 'start-first' | 'stop-first';
  readonly parallelism: number;
  readonly failureAction: 'pause' | 'rollback' | 'continue';
  readonly canary?: 'automatic' | 'manual';
  readonly hasVolume?: boolean;
  readonly hasVisitors?: boolean;
  readonly sleeps?: boolean;
}

/** It repeats the stored release, but for the fields that it has. */
export interface Write extends Partial<Release> {
  readonly kind: 'update' | 'deploy';
  readonly skipsCheck?: boolean;
  /** Of an update. */
  readonly forces?: boolean;
  /** Of a deploy. */
  readonly rollsBackOnFailure?: boolean;
}

export type Operation =
  | Write
  | { readonly kind: 'rollback'; readonly restoresRelease?: boolean }
  | { readonly kind: 'stack-rollback'; readonly revision?: number }
  | { readonly kind: 'scale'; readonly replicas: number }
  | { readonly kind: 'failure-action'; readonly action: Setup['failureAction'] }
  | { readonly kind: 'handover'; readonly image: Image }
  | { readonly kind: 'label' | 'restart' | 'stop' | 'start' | 'promote' }
  | { readonly kind: 'sleep' | 'wake' | 'reap' | 'failover' };

/** Without a delay, the next step waits until the service has settled. */
export type Step = Operation & { readonly delayMs?: number };

export interface Scenario {
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

export function natureOf(image: Image): Nature {
  return image.split(':')[0] as Nature;
}

export function buildName({ image, port, published }: Build): string {
  return `${image}@${port}${published ? `+${published}` : ''}`;
}

export function releaseName(release: Release): string {
  return `${buildName(release)}/${release.protocol}`;
}

/** As source text, to be pasted into a regression test. */
export function describe(value: Step | Setup): string {
  const fields = Object.entries(value)
    .filter(([, field]) => field !== undefined && field !== false)
    .map(([key, field]) => `${key}: ${typeof field === 'string' ? `'${field}'` : field}`);
  return `{ ${fields.join(', ')} }`;
}
