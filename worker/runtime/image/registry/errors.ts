import { isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import type { RegistryResponse } from './response.ts';

const REASON_LENGTH_MAX = 1_000;

export interface RegistryError {
  /** '' if the server does not use the error format of the distribution spec. */
  readonly code: string;
  readonly message: string;
}

/** A server's explanation of a failed request. */
export interface RegistryErrors {
  readonly first: RegistryError | undefined;
  /** For a status that has no particular meaning to the caller. */
  unexpected(): SwarmError;
}

export async function readErrors(response: RegistryResponse): Promise<RegistryErrors> {
  const first = firstError(await response.text().catch(() => ''));
  return {
    first,
    unexpected() {
      const detail = first ? errorText(first) : '';
      const message = `received unexpected HTTP status: ${response.statusLine} ${detail}`;
      return new SwarmError('SWM_UNAVAILABLE', message.trim());
    },
  };
}

/** Whether the registry answered that it lacks the content, or denies access to it. */
export const isRefusal = (error: unknown): boolean =>
  isSwarmError(error, 'SWM_NOT_FOUND', 'SWM_UNAUTHENTICATED', 'SWM_PERMISSION_DENIED');

/** `denied: requested access to the resource is denied` */
export function errorText({ code, message }: RegistryError): string {
  return [code.toLowerCase().replaceAll('_', ' '), message].filter(Boolean).join(': ');
}

/** Reads the spec's `errors`, the JSON of OAuth and token servers, a page's title, or plain text. */
function firstError(body: string): RegistryError | undefined {
  let found: { code?: unknown; message?: unknown };
  try {
    const json = JSON.parse(body);
    const message = json.details ?? json.error_description ?? json.message ?? json.error;
    found = json.errors?.[0] ?? { message };
  } catch {
    const isMarkup = body.trimStart().startsWith('<');
    found = { message: isMarkup ? /<(?:title|Message)>([^<]*)/i.exec(body)?.[1] : body };
  }
  const [code, message] = [oneLine(found.code), oneLine(found.message)];
  return code || message ? { code, message } : undefined;
}

function oneLine(value: unknown): string {
  if (typeof value !== 'string') return '';
  return value.slice(0, REASON_LENGTH_MAX).replace(/\s+/g, ' ').trim();
}
