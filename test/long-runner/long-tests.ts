import { isLongTest } from '../support/schedule.ts';
import { isBelow, isProduct, type SourceGraph } from './source-graph.ts';

/** It builds and starts the whole product, so the graph cannot tell which part a lab tests. */
const LAB_SCRIPT = 'cluster.sh';

export interface LongTest {
  readonly file: string;
  /** The file and all that it uses, apart from the programs in its lab. */
  readonly inputs: ReadonlySet<string>;
  /** The paths after `// @covers`, in the file and in its helpers. */
  readonly covers: readonly string[];
  /** The names after `// @needs`, likewise. See prepare.ts. */
  readonly needs: readonly string[];
  readonly startsLab: boolean;
  readonly startsGuest: boolean;
}

export function longTests(graph: SourceGraph): LongTest[] {
  return graph.files.filter(isLongTest).map((file) => describe(graph, file));
}

function describe(graph: SourceGraph, file: string): LongTest {
  const used = graph.closure(file, LAB_SCRIPT);
  const texts = [...used]
    .filter((path) => path.startsWith('test/') && path.endsWith('.ts'))
    .map((path) => graph.text(path));
  const covers = declared(texts, /^\/\/ @covers (.+)/gm);
  const startsLab = used.has(LAB_SCRIPT);
  const others = [
    ...(startsLab ? graph.closure(LAB_SCRIPT) : []),
    ...graph.files.filter((path) => covers.some((covered) => isBelow(path, covered))),
  ];
  return {
    file,
    inputs: new Set([...used, ...others.filter((path) => !isProduct(path))]),
    covers,
    needs: declared(texts, /^\/\/ @needs (.+)/gm),
    startsLab,
    startsGuest: graph.text(file).includes('runInGuest('),
  };
}

function declared(texts: readonly string[], line: RegExp): string[] {
  const matches = texts.flatMap((text) => [...text.matchAll(line)]);
  return [...new Set(matches.flatMap(([, words = '']) => words.trim().split(/\s+/)))];
}
