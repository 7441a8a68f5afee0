// The object of a request, and a few words on what it asks for. Fields are picked one by one: bodies and
// query strings also hold secrets.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { POLICY_KINDS, policyKindOf } from '../../../common/data/backups/policy-labels.ts';
import { JsonReader } from '../../../common/formats/json/reader.ts';
import { shortImage } from '../../../manager/index.ts';
import { lookUp } from '../lookup.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import type { Annotation } from './annotations.ts';
import { maskedCommand } from './exec-command.ts';

const STORE_KINDS = ['config', 'network', 'node', 'secret', 'service', 'user'] as const;
const REFERENCE = /^[\w][\w./:-]*(@sha256:[0-9a-f]+)?$/;
/** Query flags that change what a request does. */
const FLAGS = {
  dryRun: 'dry run',
  force: 'force',
  moveVolumes: 'move volumes',
  rotateManagerToken: 'rotate manager token',
  rotateManagerUnlockKey: 'rotate unlock key',
  rotateWorkerToken: 'rotate worker token',
};

type Json = Readonly<Record<string, unknown>>;

export interface Exchange {
  readonly action: string;
  readonly query: URLSearchParams;
  /** Undefined unless the request's JSON body was read. */
  readonly body: JsonReader | undefined;
  readonly response: Json;
}

/** Resolves a reference to a name and a stack. To be called before the object is removed. */
export function resolveSubject(node: SwarmNodeApi, action: string, ref: string): Annotation {
  const [prefix] = action.split('.');
  const kind = STORE_KINDS.find((one) => one === (prefix === 'job' ? 'service' : prefix));
  try {
    if (prefix === 'stack') return { Object: ref, Stack: ref };
    if (prefix === 'container') {
      const { config, name } = node.engine.get(ref);
      return { Object: name, Stack: config.Labels?.[STACK_LABEL] };
    }
    if (kind && node.manager) {
      const found = node.manager.readLocal((tx) => lookUp(tx, kind, ref));
      const { name, labels } = found.spec?.annotations ?? {};
      const hostname = 'description' in found ? found.description?.hostname : undefined;
      return { Object: hostname || name || ref, Stack: labels?.[STACK_LABEL] };
    }
  } catch {
    // The handler reports a missing or ambiguous object.
  }
  return { Object: ref };
}

/** The object of a request whose path names none. */
export function createdSubject(exchange: Exchange): Annotation {
  const { body } = exchange;
  return {
    Object: reference(at(body, 'Name')) ?? otherName(exchange),
    Stack: reference(at(body, 'Labels', STACK_LABEL)),
  };
}

function otherName({ action, body, query, response }: Exchange): string | undefined {
  const names = [
    at(body, 'Volume'),
    ...['name', 'volume', 'container', 't', 'names'].map((key) => query.get(key)),
    imageIn(query),
    ...(action.endsWith('.create') ? [response.Name, response.ID, response.Id] : []),
  ];
  return names.map(reference).find(Boolean);
}

export function requestDetails(exchange: Exchange): string[] {
  const { body, query } = exchange;
  const details = actionDetails(exchange);
  if (at(body, 'DryRun') === true) details.unshift(FLAGS.dryRun);
  if (query.size > 0) {
    if (query.get('rollback') === 'previous') details.unshift('rollback');
    details.push(...flagsIn(query));
  }
  return details.filter((text) => typeof text === 'string' && text !== '') as string[];
}

function flagsIn(query: URLSearchParams): string[] {
  const isSet = (key: string) => /^(1|true)$/i.test(query.get(key) ?? '');
  return Object.entries(FLAGS).flatMap(([key, text]) => (isSet(key) ? text : []));
}

function imageIn(query: URLSearchParams): string | null {
  const tag = query.get('tag');
  const repository = query.get('fromImage') || query.get('repo');
  return repository && tag ? `${repository}${tag.includes(':') ? '@' : ':'}${tag}` : repository;
}

function actionDetails({ action, body, query, response }: Exchange): unknown[] {
  switch (action) {
    case 'service.create':
      return [labelled('image', at(body, 'TaskTemplate', 'ContainerSpec', 'Image'))];
    case 'container.create':
      return [
        labelled('image', at(body, 'Image')),
        privileged(at(body, 'HostConfig', 'Privileged')),
      ];
    case 'stack.pull':
      return [labelled('image', at(body, 'Image'))];
    case 'service.run':
    case 'container.exec': {
      const entrypoint = action === 'service.run' && at(body, 'Entrypoint');
      const command = [entrypoint, at(body, 'Cmd') ?? []]
        .flat()
        .filter((word) => typeof word === 'string');
      return [
        command.length > 0 && maskedCommand(command),
        labelled('user', at(body, 'User')),
        privileged(at(body, 'Privileged')),
      ];
    }
    case 'container.port-forward':
      return query.getAll('port').map((port) => labelled('port', port));
    case 'container.commit':
      return [labelled('image', imageIn(query))];
    case 'container.rename':
      return [labelled('to', query.get('name'))];
    case 'container.kill':
      return [labelled('signal', query.get('signal'))];
    case 'network.connect':
    case 'network.disconnect':
      return [labelled('container', at(body, 'Container'))];
    case 'stack.deploy':
    case 'stack.rollback': {
      const { BaseRevision: base, Revision: revision } = response;
      return [base !== revision && `revision ${base} → ${revision}`];
    }
    case 'container.copy-from':
    case 'container.copy-to':
      return [query.get('path')];
    case 'backup.create':
    case 'backup.restore':
    case 'stack.restore':
      return ['Target', 'Backup', 'As'].map((key) => labelled(key.toLowerCase(), at(body, key)));
    case 'backup-target.update':
      return [at(body, 'Credentials') && 'credentials', at(body, 'Cluster') && 'cluster policy'];
    case 'volume.update': {
      const labels = at(body, 'Labels');
      const changed =
        labels && typeof labels === 'object' ? Object.keys(labels).map(policyKindOf) : [];
      const removed = [at(body, 'Remove')].flat();
      return POLICY_KINDS.map((kind) =>
        removed.includes(kind) ? `no ${kind}` : changed.includes(kind) && kind,
      );
    }
    case 'swarm.inspect':
      return [response.JoinTokens !== undefined && 'join tokens'];
    default:
      return [
        labelled('role', at(body, 'Role')),
        ...(action.startsWith('user.') ? [at(body, 'Stacks')].flat() : []).map((stack) =>
          labelled('stack', stack),
        ),
        labelled('to', at(body, 'To')),
      ];
  }
}

function labelled(label: string, value: unknown): string | undefined {
  return reference(value) && `${label} ${shortImage(value as string)}`;
}

function privileged(value: unknown): string | false {
  return value === true && 'privileged';
}

/** Only what looks like a name: a URL with credentials does not. */
function reference(value: unknown): string | undefined {
  return typeof value === 'string' && REFERENCE.test(value) ? value : undefined;
}

/** Ignores the case of keys, as the API does. */
function at(json: unknown, ...path: string[]): unknown {
  let value = json;
  for (const key of path) {
    if (typeof value !== 'object' || value === null) return undefined;
    value = (value instanceof JsonReader ? value : new JsonReader(value as Json)).value(key);
  }
  return value;
}
