import type { Random } from '../../../common/base/random.ts';
import type { RequestId } from '../../store/types.ts';

/**
 * Numbers the requests that this manager's clients make, for as long as the manager runs. An answer may be
 * lost with the leader that gave it; whoever leads next knows the request by its number, and does not do
 * the same twice.
 */
export class RequestIds {
  readonly #session: string;
  /** In growing order. */
  readonly #open = new Set<number>();
  #last = 0;

  constructor(components: { readonly random: Random }) {
    this.#session = Buffer.from(components.random.bytes(9)).toString('base64url');
  }

  /** The number that all attempts of one request have. To be settled in the end. */
  begin(): RequestId {
    const number = ++this.#last;
    this.#open.add(number);
    const [settled = number] = this.#open;
    return { session: this.#session, number, settled };
  }

  /** It was answered, or is given up: an attempt that still travels is not to be carried out any more. */
  settle({ number }: RequestId): void {
    this.#open.delete(number);
  }
}
