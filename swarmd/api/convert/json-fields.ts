import { JsonReader } from '../../../common/formats/json/reader.ts';

/** Reads a field that is there, with its type. */
export type Field<T> = (json: JsonReader, name: string) => T;

/** An object's fields under the names that they have in the API. */
export type Fields<T> = { readonly [K in keyof T]-?: Field<NonNullable<T[K]>> };

/** Those that are there and not null. What the API does not know is left out, as the engine does. */
export function readFields<T extends object>(
  json: JsonReader,
  fields: Fields<T>,
): { [K in keyof T]?: NonNullable<T[K]> } {
  const present = Object.entries<Field<unknown>>(fields).filter(([name]) => json.has(name));
  return Object.fromEntries(present.map(([name, read]) => [name, read(json, name)])) as T;
}

export const text: Field<string> = (json, name) => json.string(name);
export const flag: Field<boolean> = (json, name) => json.boolean(name);
export const integer: Field<number> = (json, name) => json.integer(name);
/** An unsigned integer of `bits` bits. */
export function unsigned(bits: 9 | 16 | 32): Field<number> {
  const max = 2 ** bits - 1;
  return (json, name) => {
    const value = json.integer(name);
    return value >= 0 && value <= max ? value : json.fail(name, `an integer from 0 to ${max}`);
  };
}
export const integers: Field<number[]> = (json, name) => {
  const list = json.value(name);
  const isRight = Array.isArray(list) && list.every(Number.isSafeInteger);
  return isRight ? (list as number[]) : json.fail(name, 'a list of integers');
};
export const optionPairs: Field<string[][]> = (json, name) => {
  const isPart = (part: unknown) => typeof part === 'string' && part !== '' && !/[,=]/.test(part);
  const isPair = (pair: unknown) =>
    Array.isArray(pair) && (pair.length === 1 || pair.length === 2) && pair.every(isPart);
  const list = json.value(name);
  const isRight = Array.isArray(list) && list.every(isPair);
  return isRight ? (list as string[][]) : json.fail(name, 'a list of [name] and [name, value]');
};
export const texts: Field<string[]> = (json, name) => json.strings(name);
export const textLists: Field<string[][]> = (json, name) => {
  const lists = json.value(name);
  if (!Array.isArray(lists)) return json.fail(name, 'a list of lists of strings');
  return lists.map((list) => new JsonReader({ [name]: list }).strings(name));
};
export const words: Field<string[]> = (json, name) => json.words(name);
export const textMap: Field<Record<string, string>> = (json, name) => json.stringMap(name);

export function object<T extends object>(fields: Fields<T>): Field<T> {
  return (json, name) => readFields(json.object(name) ?? new JsonReader({}), fields) as T;
}

export function objects<T extends object>(fields: Fields<T>): Field<T[]> {
  return (json, name) => json.objects(name).map((item) => readFields(item, fields) as T);
}

/** An object whose names are the user's. */
export function mapOf<T>(value: Field<T>): Field<Record<string, T>> {
  return (json, name) => {
    const map = json.map(name);
    return Object.fromEntries(map.names.map((key) => [key, value(map, key)]));
  };
}
