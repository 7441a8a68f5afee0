export type Check =
  | 'lost write'
  | 'two writers'
  | 'deleted'
  | 'last copy'
  | 'kept copy'
  | 'unnamed'
  | 'stuck';

export type Fail = (check: Check, message: string) => void;

export class DataViolation extends Error {
  readonly check: Check;

  constructor(check: Check, message: string) {
    super(`${check}: ${message}`);
    this.check = check;
  }
}
