import { groupBy } from '../../base/group-by.ts';
import { truncatedList } from '../../base/text.ts';
import type { Finding } from './findings.ts';

const SERVICES_SHOWN = 20;

/** One finding for each cause: the first, with the others and their advice among its details. */
export function mergedByCause(findings: readonly Finding[]): Finding[] {
  return [...groupBy(findings, (one) => one.cause ?? one).values()].flatMap((group) => {
    const [first, ...others] = group;
    if (!first || others.length === 0) return group;
    const services = group.flatMap(({ object }) => (object.type === 'service' ? object.name : []));
    const names = truncatedList([...new Set(services)].sort(), SERVICES_SHOWN);
    const details = [
      ...first.details,
      ...(names ? [`Affected services: ${names}`] : []),
      ...others.filter(({ isRepeat }) => !isRepeat).map(asDetail),
    ];
    return { ...first, details };
  });
}

function asDetail({ object, summary, details, advice }: Finding): string {
  const facts = [summary, ...details].map((text) => text.replace(/\.$/, '')).join('; ');
  return `${object.name || object.type}: ${facts}. ${advice}`.trim();
}
