/** What one platform did with one project, before anything is normalised. */

export const STEPS = [
  'up',
  'crash',
  'redeploy',
  'restart',
  'stop',
  'start',
  'reboot',
  'down',
] as const;
export type Step = (typeof STEPS)[number];

/** A line of probe.sh. */
export interface ProbeEvent {
  readonly service: string;
  /** Identifies the process. */
  readonly run: string;
  /** `start` has the host name as its key, and the addresses as its value. */
  readonly kind: 'start' | 'healthy' | 'signal' | 'exit' | 'fact' | 'markers' | 'answered';
  readonly key: string;
  readonly value: string;
}

/** What the platform assigned, from its API. */
export interface Assignments {
  readonly subnets: readonly { network: string; subnet: string; gateway?: string | undefined }[];
  /** The service of each VIP. */
  readonly vips: Readonly<Record<string, string>>;
  /** The service of each short container ID. */
  readonly containers: Readonly<Record<string, string>>;
}

export interface StepRecord {
  readonly step: Step;
  readonly code: number;
  readonly output: string;
  readonly events: readonly ProbeEvent[];
}

export interface Transcript {
  /** As of the first step. */
  readonly assignments: Assignments;
  readonly steps: readonly StepRecord[];
}
