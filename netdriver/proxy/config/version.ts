import type { HaproxyVersion } from './types.ts';

const SINCE = {
  stableDynamicServers: [2, 6],
  httpClient: [2, 6],
  errorLogFormat: [2, 6],
  luaFilters: [2, 6],
  handshakeTimeout: [2, 9],
  requestDraining: [3, 0],
} as const;

export function supports(version: HaproxyVersion, feature: keyof typeof SINCE): boolean {
  const [major, minor] = SINCE[feature];
  return version.major > major || (version.major === major && version.minor >= minor);
}

/** Reads the output of `haproxy -v`. */
export function parseVersion(output: string): HaproxyVersion | undefined {
  const match = /^HA-?Proxy version (\d+)\.(\d+)/m.exec(output);
  return match ? { major: Number(match[1]), minor: Number(match[2]) } : undefined;
}
