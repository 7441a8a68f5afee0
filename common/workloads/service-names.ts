// The DNS names that a service's spec declares, as both managers and resolvers compare them.

const SLOT = '<slot>';

/** In `NameRestrictions`, this stands for the endpoint's hostname. */
export const OWN_HOSTNAME = '';

/** Whether `alias` is the service's key in its stack file, which every deploy adds as an alias. */
export function isShortName(alias: string, service: string, stack: string | undefined): boolean {
  return Boolean(stack) && `${stack}_${alias}`.toLowerCase() === service.toLowerCase();
}

/** In lower case, with the placeholders whose values the spec does not choose written as `<field>`. */
export function hostnamePattern(template: string, service: string): string {
  return template
    .replace(/\{\{\s*\.Service\.Name\s*\}\}/g, () => service)
    .replace(/\{\{\s*\.\w+\.(ID|Hostname|Slot)\s*\}\}/g, '<$1>')
    .toLowerCase();
}

export function hasSlot(pattern: string): boolean {
  return pattern.includes(SLOT);
}

/** Whether `name` is the pattern itself, or its hostname in some slot. */
export function matchesPattern(pattern: string, name: string): boolean {
  if (pattern === name) return true;
  const start = pattern.indexOf(SLOT);
  if (start < 0) return false;
  const parts = pattern.split(SLOT);
  const slot = name.slice(
    start,
    start + (name.length - parts.join('').length) / (parts.length - 1),
  );
  return /^\d+$/.test(slot) && parts.join(slot) === name;
}

/** Whether two aliases or patterns can give the same name. It may err towards true for two patterns. */
export function mayCollide(a: string, b: string): boolean {
  if (!hasSlot(a) || !hasSlot(b)) return matchesPattern(a, b) || matchesPattern(b, a);
  const withoutNumbers = (text: string): string => text.replace(/\d*<slot>(\d|<slot>)*/g, '0');
  return withoutNumbers(a) === withoutNumbers(b);
}

/**
 * A service label: the name of the network that gives new tasks `eth0` and the first address of their hostname.
 * It is outside `swarm.*`, where older managers refuse a deployer's unknown labels.
 */
export const PRIMARY_NETWORK_LABEL = 'swarm/primary-network';
