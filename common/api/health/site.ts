/** `GET /site`: what the routes of a stack, or of some services and their stacks, answer now. Since 0.5.0. */
export interface Site {
  /** Only a request that waits can end as `failed`. */
  readonly State: 'pending' | 'succeeded' | 'failed';
  readonly Routes: readonly SiteRoute[];
  /** A person has stopped one of the services, so its routes may be meant to fail. */
  readonly HasStopped: boolean;
}

export interface SiteRoute {
  /** `HOST[/PATH]`, with the route's check path. */
  readonly Name: string;
  /** A status code, or a few words. */
  readonly Answer: string;
  /** Compared with the last successful revision; absent if it is as good. */
  readonly Change?: 'worse' | 'better';
  /** The summary, details and advice of its finding, a line each. */
  readonly Problem?: readonly string[];
}
