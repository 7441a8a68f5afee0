import { IS_WINDOWS } from '../../base/platform/paths.ts';

/** A project's variables. On Windows, a name without an exact match ignores case, as in Compose. */
export class Variables extends Map<string, string> {
  override get(name: string): string | undefined {
    if (!IS_WINDOWS || this.has(name)) return super.get(name);
    const upper = name.toUpperCase();
    for (const [key, value] of this) if (key.toUpperCase() === upper) return value;
    return undefined;
  }
}
