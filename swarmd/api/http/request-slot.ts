/**
 * A value for each request. V8's young collections keep the values of a WeakMap alive, so with one
 * every request's objects would be promoted to the old generation.
 */
export class RequestSlot<Request extends object, Value> {
  readonly #key = Symbol();

  get(request: Request): Value | undefined {
    return (request as Record<symbol, Value>)[this.#key];
  }

  set(request: Request, value: Value): void {
    (request as Record<symbol, Value>)[this.#key] = value;
  }
}
