import { createHash } from 'node:crypto';
import {
  formatSubnet,
  parseIp,
  parseSubnet,
  type Subnet,
  subnetAt,
} from '../../../common/net/cidr.ts';

export const CONFIG_FILE = 'haproxy.cfg';

export const FILES = {
  hosts: 'hosts.map',
  paths: 'paths.map',
  challenges: 'challenges.list',
  certificates: 'crt.list',
  fallbackCertificate: 'fallback.pem',
  maxBody: 'max-body.lua',
  unanswered: 'unanswered.lua',
  hold: 'hold.lua',
  held: 'held',
  unwakeable: 'unwakeable',
  splits: 'splits.map',
  turns: 'turns.map',
  buckets: 'buckets.map',
} as const;

/** One word of the configuration, whatever `text` contains. */
export function word(text: string): string {
  return text.replace(/[^\w./:@%+=*-]/gu, (character) =>
    Buffer.from(character).toString('hex').replace(/../g, '\\x$&'),
  );
}

/** Literal text where HAProxy expects a log format. */
export function literal(text: string): string {
  return word(text.replaceAll('%', '%%'));
}

/** Stands for `text` in the names of sections and files. */
export function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}

export function section(header: string, lines: readonly string[]): string {
  return `\n${header}\n${indented(lines)}`;
}

export function indented(lines: readonly string[]): string {
  return lines.map((line) => `  ${line}\n`).join('');
}

export function when(condition: unknown, ...lines: string[]): string[] {
  return condition ? lines : [];
}

export function withLua(...lines: string[]): string[] {
  return ['.if feature(LUA)', ...lines, '.endif'];
}

const REASONS = {
  400: 'Bad Request',
  403: 'Forbidden',
  404: 'Not Found',
  411: 'Length Required',
  413: 'Content Too Large',
  414: 'URI Too Long',
  429: 'Too Many Requests',
  431: 'Request Header Fields Too Large',
  503: 'Service Unavailable',
} as const;

export function respond(status: keyof typeof REASONS): string {
  return `http-request return status ${status} content-type text/plain string "${status} ${REASONS[status]}\\n"`;
}

/** A CIDR, or a single address. */
export function parseRange(text: string): Subnet | undefined {
  const ip = parseIp(text);
  return ip ? subnetAt(ip, ip.family === 4 ? 32 : 128) : parseSubnet(text);
}

/** An ACL that matches if the address in `sample` is in one of the valid `ranges`. */
export function rangeAcl(name: string, sample: string, ranges: readonly string[]): string[] {
  const subnets = ranges.flatMap((range) => parseRange(range) ?? []);
  if (subnets.length === 0) return [`acl ${name} always_false`];
  return subnets.map((subnet) => {
    // HAProxy converts between families, so that ::/0 would match IPv4: blank the other family.
    const otherFamily = subnet.family === 4 ? '^.*:.*' : '^[0-9.]+$';
    return `acl ${name} '${sample},regsub("${otherFamily}",-)' -m ip ${formatSubnet(subnet)}`;
  });
}

export function fileOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
