import { errorMessage, SwarmError } from '../errors.ts';
import {
  Budget,
  joinItems,
  memberOf,
  Template,
  type TemplateFunction,
  TemplateLimitError,
} from '../go-template/index.ts';

export { Budget, type TemplateFunction } from '../go-template/index.ts';

/** What the placeholders of a service spec may refer to. */
export interface TaskFacts {
  readonly Service: {
    readonly ID: string;
    readonly Name: string;
    readonly Labels: Readonly<Record<string, string>>;
  };
  readonly Node: {
    readonly ID: string;
    readonly Hostname: string;
    readonly Platform: { readonly Architecture: string; readonly OS: string };
  };
  readonly Task: { readonly ID: string; readonly Name: string; readonly Slot: string };
}

export interface TemplateScope {
  /** What `.` is: `TaskFacts`, or a part of them. */
  readonly data: unknown;
  /** Shared by all templates of one task. */
  readonly budget: Budget;
  readonly functions?: Readonly<Record<string, TemplateFunction>>;
}

/**
 * Expands the placeholders of a service spec, e.g. `{{.Node.Hostname}}`. A field that does not exist
 * is an error: SWM_INVALID_ARGUMENT.
 */
export function expandTemplate(text: string, scope: TemplateScope): string {
  if (!text.includes('{{')) return text;
  return refusing(text, () => compile(text, scope).render(scope.data, scope.budget));
}

/**
 * Throws SWM_INVALID_ARGUMENT for the data of a secret or config that is no template, or is over a limit
 * even with empty input. Other errors depend on the service that uses it.
 */
export function checkTemplate(text: string): void {
  const empty = () => '';
  const functions = { secret: empty, config: empty, env: empty };
  const scope = { ...sampleScope({ name: 'service', labels: {} }), functions };
  refusing(text, () => {
    const template = compile(text, scope);
    try {
      template.render(scope.data, scope.budget);
    } catch (error) {
      if (error instanceof TemplateLimitError) throw error;
    }
  });
}

/** A task that has a value for everything, for trying templates before there is a real one. */
export function sampleScope(service: {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}): TemplateScope {
  const data: TaskFacts = {
    Service: { ID: 'serviceid', Name: service.name, Labels: service.labels },
    Node: {
      ID: 'nodeid',
      Hostname: 'hostname',
      Platform: { Architecture: 'x86_64', OS: 'linux' },
    },
    Task: { ID: 'taskid', Name: 'taskname', Slot: '1' },
  };
  return { data, budget: new Budget() };
}

function compile(text: string, { budget, functions }: TemplateScope): Template {
  // `join SEPARATOR ITEM…`: not as in the formats of the command line, where the list comes first.
  const join: TemplateFunction = (separator, ...items) => joinItems(items, `${separator}`, budget);
  return new Template(text, { functions: { join, index, ...functions } }, budget);
}

const SHOWN_LENGTH = 80;

/** What a function throws at a value that is none of its kind is the template's fault too. */
function refusing<T>(text: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    if (error instanceof SwarmError) throw error;
    const shown = text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH)}…` : text;
    const message = `template "${shown}" cannot be expanded: ${errorMessage(error)}`;
    const hint = error instanceof TemplateLimitError ? error.hint : undefined;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, { hint });
  }
}

/** `index MAP KEY…`: a key that is not there is the empty string, as in a map of strings. */
const index: TemplateFunction = (map, ...keys) =>
  keys.reduce<unknown>((item, key) => memberOf(item, `${key}`) ?? '', map);
