// Locations in the dashboard, as URL fragments: `#/services/NAME/logs`.

export interface Route {
  /** '' for the overview. */
  readonly section: string;
  /** A name or an ID; '' for the section's list. */
  readonly id: string;
  readonly tab: string;
}

/** The form that creates a service. No service can have this name. */
export const NEW_SERVICE = '_new';

export function parseRoute(hash: string): Route {
  const [section = '', id = '', tab = ''] = hash.startsWith('#/')
    ? hash.slice(2).split('/').map(decode)
    : [];
  return { section, id, tab };
}

export function href(...segments: readonly string[]): string {
  return `#/${segments.filter(Boolean).map(encodeURIComponent).join('/')}`;
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    // A malformed escape names no object, which the page then says.
    return segment;
  }
}
