const SIZE = 80;
const WORD = 4;
const LONG = 16;
const LONG_REGISTERS = 4;

/**
 * The nf_tables registers: four of 16 bytes, aliased as sixteen of 4 bytes numbered from 8. Each byte is
 * known or unknown.
 */
export class Registers {
  readonly #bytes = Buffer.alloc(SIZE);
  readonly #known = new Uint8Array(SIZE);

  /** An undefined value marks the register as unknown. */
  load(register: number, value: Uint8Array | undefined): void {
    const at = offsetOf(register);
    if (value) this.#bytes.set(value.subarray(0, SIZE - at), at);
    this.#known.fill(value ? 1 : 0, at, at + (value?.length ?? LONG));
  }

  read(register: number, size: number): Buffer | undefined {
    const at = offsetOf(register);
    const isKnown = this.#known.subarray(at, at + size).every(Boolean);
    return isKnown ? Buffer.from(this.#bytes.subarray(at, at + size)) : undefined;
  }

  clear(): void {
    this.#known.fill(0);
  }
}

function offsetOf(register: number): number {
  return register <= LONG_REGISTERS ? register * LONG : (register - LONG_REGISTERS) * WORD;
}
