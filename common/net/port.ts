export const PORT_MAX = 65_535;

/** Port 0 is excluded: where it means "any port", compare with `PORT_MAX`. */
export function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= PORT_MAX;
}
