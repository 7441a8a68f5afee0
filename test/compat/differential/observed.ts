import type { Flat } from './flat.ts';
import { type Answer, normalise, type Surroundings } from './normalise.ts';
import type { Request } from './request.ts';

// biome-ignore lint/suspicious/noControlCharactersInRegex: the header of a multiplexed frame
const FRAME_HEADER = /[\x01\x02]\0{5}.{2}/gs;

/** The part of an answer that its request compares. */
export function observed(request: Request, answer: Answer, surroundings: Surroundings): Flat {
  const { fails, isArchive, isFacts, only } = request;
  const { body, status } = answer;
  if (fails && status >= 400) return { status: 400 };
  if (status === 0 || status >= 400) return normalise(answer, surroundings);
  if (isFacts) return normalise({ status, body: factsOf(String(body)) }, surroundings);
  if (isArchive) return { status, name: String(body).split('\0', 1).join() };
  const flat = normalise(answer, surroundings);
  if (!only) return flat;
  const isWanted = (path: string) => only.some((one) => `${path}.`.startsWith(`${one}.`));
  return { ...Object.fromEntries(Object.entries(flat).filter(([path]) => isWanted(path))), status };
}

/** The values of a repeated name are joined in their order. Any other line is `output`. */
function factsOf(output: string): Record<string, string> {
  const facts = new Map<string, string[]>();
  for (const line of output.replace(FRAME_HEADER, '').split(/\r?\n/).filter(Boolean)) {
    const [, name = 'output', value = line] = /^(.+?)=(.*)$/.exec(line) ?? [];
    facts.set(name, [...(facts.get(name) ?? []), value.trim().replace(/\s+/g, ' ')]);
  }
  return Object.fromEntries([...facts].map(([name, values]) => [name, values.join(' | ')]));
}
