import { type Context, forEachName, print } from './context.ts';

/** Deletes each object, and prints its name. */
export function removeEach(
  context: Context,
  names: readonly string[],
  pathOf: (name: string) => string,
): Promise<void> {
  return forEachName(context, names, async (name) => {
    await context.api.delete(pathOf(name));
    print(context, name);
  });
}
