// The path parameters of routes.

export interface ById {
  Params: { id: string };
}

export interface ByName {
  Params: { name: string };
}

export interface ByWildcard {
  Params: { '*': string };
}

/** Splits `NODE/NAME/json` into the reference and the action. */
export function splitPath(path: string): { readonly ref: string; readonly action: string } {
  const slash = path.lastIndexOf('/');
  return { ref: path.slice(0, Math.max(slash, 0)), action: path.slice(slash + 1) };
}
