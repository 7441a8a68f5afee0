import { errorMessage, invalid, SwarmError } from '../../base/errors.ts';
import {
  Budget,
  joinItems,
  memberOf,
  Template,
  type TemplateFunction,
  TemplateLimitError,
} from '../../formats/go-template/index.ts';

/** The data available to the templates of a service spec. */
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
  /** The value of `.`: `TaskFacts`, or a part of it. */
  readonly data: unknown;
  /** Shared by all templates of one task. */
  readonly budget: Budget;
  readonly functions?: Readonly<Record<string, TemplateFunction>>;
}

/**
 * Expands the placeholders of a service spec, e.g. `{{.Node.Hostname}}`. A field that does not exist
 * is an error: SWM_INVALID_ARGUMENT. It quotes `text`, unless `subject` names it: every role can read
 * a task's error.
 */
export function expandTemplate(text: string, scope: TemplateScope, subject?: string): string {
  if (!text.includes('{{')) return text;
  const render = () => compile(text, scope).render(scope.data, scope.budget);
  return withTemplateErrors(text, render, subject);
}

/**
 * Throws SWM_INVALID_ARGUMENT if the data of a secret or config is not a valid template, or exceeds
 * a limit even with empty input. Other errors depend on the service that uses it.
 */
export function checkTemplate(text: string): void {
  const empty = () => '';
  const functions = { secret: empty, config: empty, env: empty };
  const scope = { ...sampleScope({ name: 'service', labels: {} }), functions };
  withTemplateErrors(text, () => {
    const template = compile(text, scope);
    try {
      template.render(scope.data, scope.budget);
    } catch (error) {
      if (error instanceof TemplateLimitError) throw error;
    }
  });
}

/** The parts of a task that templates see. */
export interface TemplateTask {
  readonly id: string;
  readonly name: string;
  /** 0 for a global service. */
  readonly slot: number;
  readonly serviceId: string;
  readonly serviceAnnotations?:
    | { readonly name: string; readonly labels: Readonly<Record<string, string>> }
    | undefined;
}

/** The parts of a node that templates see. */
export interface TemplateNode {
  readonly id: string;
  readonly description?:
    | {
        readonly hostname: string;
        readonly platform?: { readonly architecture: string; readonly os: string } | undefined;
      }
    | undefined;
}

/** Shared by managers and agents, which must agree on the names of volumes. */
export function taskScope(task: TemplateTask, node: TemplateNode): TemplateScope {
  const { name = '', labels = {} } = task.serviceAnnotations ?? {};
  const { hostname = '', platform } = node.description ?? {};
  const data: TaskFacts = {
    Service: { ID: task.serviceId, Name: name, Labels: labels },
    Node: {
      ID: node.id,
      Hostname: hostname,
      Platform: { Architecture: platform?.architecture ?? '', OS: platform?.os ?? '' },
    },
    Task: { ID: task.id, Name: task.name, Slot: `${task.slot || node.id}` },
  };
  return { data, budget: new Budget() };
}

/** A sample task with every field set, to validate templates before a real task exists. */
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
  // `join SEPARATOR ITEM…`. This differs from the CLI's `--format`, where the list comes first.
  const join: TemplateFunction = (separator, ...items) => joinItems(items, `${separator}`, budget);
  return new Template(text, { functions: { join, index, ...functions } }, budget);
}

const SHOWN_LENGTH = 80;

/**
 * Reports every error as an invalid template, including a function's error on a wrongly typed
 * value.
 */
function withTemplateErrors<T>(text: string, action: () => T, subject?: string): T {
  try {
    return action();
  } catch (error) {
    if (error instanceof SwarmError) throw error;
    const shown = text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH)}…` : text;
    const message = `${subject ?? `template "${shown}"`} cannot be expanded: ${errorMessage(error)}`;
    const hint = error instanceof TemplateLimitError ? error.hint : undefined;
    throw invalid(message, hint);
  }
}

/** `index MAP KEY…`. A missing key yields the empty string, as in a Go map of strings. */
const index: TemplateFunction = (map, ...keys) =>
  keys.reduce<unknown>((item, key) => memberOf(item, `${key}`) ?? '', map);
