import { parseFields } from './parse.ts';
import { expandPortSpec, failOption, splitPortSpec } from './port-spec.ts';

export interface PortMapping {
  /** `80/tcp` */
  readonly port: string;
  readonly HostIp: string;
  /** A number, a range of which one is taken, or '' for any. */
  readonly HostPort: string;
}

/** `--publish` of containers: [[IP:][HOST]:]CONTAINER[/PROTOCOL], ranges, or target=…,published=…. */
export function parseMapping(text: string): PortMapping[] {
  const spec = splitPortSpec(text.includes('=') ? shortForm(text) : text);
  return expandPortSpec(spec, failOption(text)).map(
    ({ ip = '', published = '', target, protocol }) => ({
      port: `${target}/${protocol}`,
      HostIp: ip,
      HostPort: published,
    }),
  );
}

/** `--expose`: a port or a range, with or without protocol. */
export function parseExpose(text: string): string[] {
  if (/[:=]/.test(text)) failOption(text)('use PORT[-PORT][/PROTOCOL]');
  return parseMapping(text).map(({ port }) => port);
}

/** Only the fields that a container can have: it is published on its node, in any mode. */
function shortForm(text: string): string {
  const fail = failOption(text);
  const fields = Object.fromEntries(parseFields(text));
  const { target, published = '', protocol = 'tcp', mode: _mode, name: _name, ...rest } = fields;
  const [unknown] = Object.keys(rest);
  if (unknown) fail(`unknown field "${unknown}"`);
  if (!target) fail('missing mandatory field "target"');
  return `${published}:${target}/${protocol}`;
}
