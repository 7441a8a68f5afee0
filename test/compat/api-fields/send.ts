import { errorMessage } from '../../../common/base/errors.ts';
import { JsonReader } from '../../../common/formats/json/reader.ts';
import {
  containerCreateFromApi,
  hostConfigFromApi,
} from '../../../swarmd/api/convert/engine/container-create.ts';
import { ignoredOptionWarnings } from '../../../worker/engine/container/checks/ignored-options.ts';
import { planUpdate } from '../../../worker/engine/container/update-plan.ts';
import { checkIsolation } from '../../../worker/runtime/oci/isolation.ts';
import { apiBench } from '../../unit/swarmd/api/bench.ts';
import { CREATE, UPDATE } from './claim.ts';
import type { Field } from './inventory.ts';

export interface Outcome {
  /** The message of a refusal. */
  readonly error: string | undefined;
  readonly warnings: readonly string[];
}

export const FEATURES = {
  blockIo: { weight: true, weightDevice: true, throttle: true },
  cgroupControllers: ['cpu', 'cpuset', 'memory', 'pids'],
  cgroupVersion: 1,
  swapAccounting: true,
} as const;

const SERVICE_BODY = { Name: 'subject', TaskTemplate: { ContainerSpec: { Image: 'alpine' } } };
const STORED_BODY = { Name: 'subject', Data: 'YQ==', Templating: { Name: 'golang' } };

/** The least that the routes accept, by the first segment of their path. */
const BODIES: Readonly<Record<string, object>> = {
  configs: STORED_BODY,
  containers: { Image: 'alpine', Cmd: ['true'] },
  networks: { Name: 'subject', Driver: 'overlay', Container: 'subject' },
  secrets: STORED_BODY,
  services: SERVICE_BODY,
};

/** Lists in request bodies, each with the least that an item needs. */
const ITEMS: Readonly<Record<string, object>> = {
  Configs: { ConfigID: 'none', ConfigName: 'none' },
  DeviceRequests: {},
  ExternalCAs: { URL: 'https://ca.example' },
  Mounts: { Type: 'volume', Target: '/data' },
};

/** Sends a request with one field set to a new manager, to an object named `subject` if it needs one. */
export async function send({ route, path }: Field, value: unknown): Promise<Outcome> {
  const { app, call } = await apiBench();
  const [method = '', pattern = ''] = route.split(' ');
  const [, kind = ''] = pattern.split('/');
  const query = new URLSearchParams({ container: 'subject' });
  if (pattern.includes('{')) {
    await call('POST', `/${kind}/create?name=subject`, BODIES[kind]);
    query.set('version', (await call('GET', `/${kind}/subject`)).json.Version?.Index ?? 1);
  } else query.set('version', '1');
  const isParameter = path.startsWith('?');
  if (isParameter) query.set(path.slice(1), String(value));
  const body = isParameter ? undefined : withField(BODIES[kind] ?? {}, path.split('.'), value);
  const url = `${pattern.replace(/\{\w+\}/, 'subject')}?${query}`;
  const request = { method: method as 'POST', url, ...(body && { payload: body }) };
  const { body: text, headers, statusCode } = await app.inject(request);
  const json = JSON.parse(text.split('\n', 1).join() || '{}');
  const engine = body && askEngine(route, body);
  const streamed = text.match(/(?<="stream":")[^"]* is ignored[^"]*/g);
  const warnings = [headers['warning'], streamed, json?.Warnings, json?.Warning, engine?.warnings];
  return {
    error: statusCode >= 400 ? json.message : engine?.error,
    warnings: warnings.flat().filter(Boolean),
  };
}

/** The bench's engine is a fake, so the pure rules of the real one are asked too. */
function askEngine(route: string, fields: Record<string, unknown>): Outcome | undefined {
  const json = new JsonReader(fields);
  try {
    if (route === UPDATE) {
      return {
        error: undefined,
        warnings: planUpdate({}, hostConfigFromApi(json), FEATURES).warnings,
      };
    }
    if (route !== CREATE) return undefined;
    const body = containerCreateFromApi(json);
    checkIsolation(body.HostConfig ?? {});
    return { error: undefined, warnings: ignoredOptionWarnings(body, () => true) };
  } catch (error) {
    return { error: errorMessage(error), warnings: [] };
  }
}

function withField(
  body: object,
  [key = '', ...rest]: string[],
  value: unknown,
): Record<string, unknown> {
  const name = key === '*' ? 'bridge' : key;
  if (rest.length === 0) return { ...body, [name]: value };
  const item = ITEMS[key];
  const child = withField(item ?? (body as Record<string, object>)[name] ?? {}, rest, value);
  return { ...body, [name]: item ? [child] : child };
}
