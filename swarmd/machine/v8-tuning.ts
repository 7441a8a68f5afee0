import { setFlagsFromString } from 'node:v8';

/** Since version 22, Node.js has Maglev, a cheap compiler between the baseline one and TurboFan. */
const HAS_MAGLEV = Number.parseInt(process.versions.node, 10) >= 22;
/** V8's default: bytecode is dropped after this many full collections without a call. */
const BYTECODE_OLD_AGE = 6;

/** Call before loading the daemon's modules. */
export function tuneForStartup(): void {
  // Loading allocates long-lived objects, for which the young generation would grow to 48 MiB.
  setFlagsFromString('--semi-space-growth-factor=1');
  // Without Maglev, early optimization takes a fifth of the CPU time of a task start.
  if (!HAS_MAGLEV) setFlagsFromString('--interrupt-budget=540000');
  // Inlining is most of Maglev's compile time while tasks start. TurboFan still inlines hot code.
  else setFlagsFromString('--no-maglev-inlining');
  // Otherwise a function that the start or a burst made warm keeps its code and bytecode for good.
  setFlagsFromString('--flush-baseline-code');
  // The only WebAssembly is undici's HTTP parser, which is too little used to be worth optimizing.
  setFlagsFromString('--no-wasm-tier-up');
  setFlagsFromString('--no-wasm-dynamic-tiering');
}

export function tuneForServing(): void {
  // Under load, a growing young generation saves a third of the CPU time.
  setFlagsFromString('--semi-space-growth-factor=2');
  // After an idle time V8 allows 30 % of growth, buffers included: a 60 MB image took 20 full collections.
  setFlagsFromString('--heap-growing-percent=100');
}

/**
 * Heartbeats slowly reach the call counts at which V8 optimizes. That costs a sixth of the idle CPU
 * time and 3 MiB, and gains nothing while every wake-up finds cold caches. Unlike `--no-maglev`, a
 * filter leaves those counts as they are for the next burst of work.
 */
export function pauseOptimizer(isPaused: boolean): void {
  const functions = isPaused ? '-*' : '*';
  if (HAS_MAGLEV) setFlagsFromString(`--maglev-filter=${functions}`);
  setFlagsFromString(`--turbo-filter=${functions}`);
}

/** During `work`, a full collection drops the bytecode of rare functions unused since the last one. */
export async function withEagerBytecodeFlush(work: () => Promise<void>): Promise<void> {
  setFlagsFromString('--bytecode-old-age=1');
  try {
    await work();
  } finally {
    setFlagsFromString(`--bytecode-old-age=${BYTECODE_OLD_AGE}`);
  }
}
