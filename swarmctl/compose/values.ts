/** Value types of the resolved Compose model. */

export type Bytes = number;
export type Nanoseconds = number;
export type Mapping = Record<string, string>;
/** `null` is a variable that has no value in the file or in the environment. */
export type Variables = Record<string, string | null>;

/** `x-` keys without a schema are interpolated and merged, but not validated. */
export interface Extensible {
  [key: `x-${string}`]: unknown;
}
