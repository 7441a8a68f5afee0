import { type Limit, limitExceeded } from '../../limits/limit.ts';

/** Messages quote the template, which may be a whole config file. */
const MESSAGE_LENGTH = 400;

export class TemplateError extends Error {
  constructor(message: string) {
    super(message.length > MESSAGE_LENGTH ? `${message.slice(0, MESSAGE_LENGTH)}…` : message);
  }
}

export class TemplateLimitError extends TemplateError {
  readonly hint: string | undefined;

  constructor(limit: Limit, field: string, value: number) {
    super(limitExceeded(limit, field, value).message);
    this.hint = limit.hint;
  }
}

export function checkTemplateLimit(limit: Limit, field: string, value: number): void {
  if (value > limit.max) throw new TemplateLimitError(limit, field, value);
}
