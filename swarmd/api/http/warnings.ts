import type { FastifyReply } from 'fastify';
import { abbreviate } from '../../../common/base/abbreviate.ts';

/** Clients refuse a response whose headers are too long. */
const MAX_WARNINGS = 10;
const MAX_LENGTH = 500;

/** Sets the `Warning` headers that swarmctl prints. */
export function setWarnings(reply: FastifyReply, warnings: readonly string[]): void {
  const shown = warnings.slice(0, MAX_WARNINGS);
  if (warnings.length > MAX_WARNINGS) shown.push(`and ${warnings.length - MAX_WARNINGS} more`);
  const headers = shown.map(
    (text) => `299 - "${abbreviate(text, MAX_LENGTH).replace(/[^ -~]|["\\]/g, '')}"`,
  );
  if (headers.length > 0) reply.header('warning', headers);
}
