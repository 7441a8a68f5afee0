import type { Accepted } from './verdict.ts';
export const ACCEPTED: readonly Accepted[] = [];
