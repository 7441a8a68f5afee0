// A change to a service's spec, as flags of `service update` or as edits of a Compose file.

import type { ComposeEdit } from '../api/health/remedies.ts';
import { formatRoute } from '../edge/routes/format.ts';
import { storedRoutes } from '../edge/routes/label.ts';
import type { Route } from '../edge/routes/route.ts';
import { routeName } from '../edge/routes/route.ts';
import { CRON_LABELS } from '../formats/cron/labels.ts';
import { withoutVersion } from '../workloads/file-versions.ts';
import type { PortEntry, Rendered, RouteChange, SpecRemedy } from './remedy.ts';
import type { Scalar, Setting } from './settings.ts';
import { keyIn, ownerIn, SETTINGS, settingName } from './settings.ts';
import type { FileEntry, Subject } from './subject.ts';

/** Both forms of the change to one setting. */
interface Change {
  readonly setting: Setting;
  readonly flags: readonly string[];
  /** The edit in words. */
  readonly text: string;
  readonly edit: Omit<ComposeEdit, 'path'>;
  readonly placeholder?: string;
}

export function renderSpecChange(remedy: SpecRemedy): Rendered {
  const { service } = remedy;
  const { name, file, sidecar } = service;
  const changes = changesOf(remedy);
  const { setting, placeholder, edit } = changes[0] ?? {};
  const scopes = changes.map((one) => SETTINGS[one.setting].of);
  const facts = {
    ...(setting && { setting }),
    ...(placeholder && { placeholder }),
    ...(scopes.some((scope) => scope !== 'service') && { cost: 'replaces-tasks' as const }),
  };
  const detach = remedy.detaches ? ['-d'] : [];
  if (file) {
    const text = `${changes.map((one) => one.text).join(' and ')} in the Compose file and deploy again`;
    const edits = changes.flatMap((one) => editsOf(file, service, one));
    return { ...facts, text, deploy: { stack: file.stack, edits, flags: detach } };
  }
  const noun = setting?.replaceAll('-', ' ');
  // No flag reaches a sidecar.
  if (sidecar && scopes.includes('container'))
    return { ...facts, text: `${remedy.action} the ${noun} of sidecar ${sidecar} through the API` };

  const args =
    setting === 'replicas' && changes.length === 1
      ? ['scale', ...detach, `${name}=${edit?.value}`]
      : ['update', ...detach, ...changes.flatMap(({ flags }) => flags), name];
  const text = 'setting' in remedy ? `${remedy.action} the ${noun} with` : 'run';
  return { ...facts, text, command: ['swarmctl', 'service', ...args] };
}

function changesOf(remedy: SpecRemedy): Change[] {
  const { service } = remedy;
  const key = (setting: Setting) => settingName(service, setting);
  switch (remedy.action) {
    case 'set':
      return Object.entries(remedy.values).map(([setting, value]) =>
        valueChange(service, setting as Scalar, value),
      );
    case 'raise':
    case 'change': {
      const { action, setting } = remedy;
      const { placeholder } = SETTINGS[setting];
      return [
        {
          ...valueChange(service, setting, placeholder),
          text: `${action} ${key(setting)}`,
          placeholder,
        },
      ];
    }
    case 'change-routes': {
      const { routes, to } = remedy;
      const option = Object.entries(to).flat().join('=');
      const text = `set ${option} for ${routes.map(routeName).join(', ')} under ${key('routes')}`;
      const change = routeChange(
        service,
        text,
        routes.map((route) => changedRoute(route, to)),
      );
      return [option === 'check=PATH' ? { ...change, placeholder: 'PATH' } : change];
    }
    case 'add-route':
      return [
        routeChange(service, `put ${fileRoute(remedy.route)} under ${key('routes')}`, [
          remedy.route,
        ]),
      ];
    case 'remove-route':
      return [routeChange(service, `remove ${remedy.name} from ${key('routes')}`, [], remedy.name)];
    case 'unpublish': {
      const { port } = remedy;
      const text = `remove ${port} from ${key('ports')}`;
      return [
        { setting: 'ports', text, flags: ['--publish-rm', port], edit: { port, value: null } },
      ];
    }
    case 'republish': {
      const { port, to, entries } = remedy;
      const text = `change the target ${port} to ${to} under ${key('ports')}`;
      const flags = ['--publish-rm', port, ...entries.flatMap((entry) => publishFlag(entry, to))];
      return [{ setting: 'ports', text, flags, edit: { port, value: to } }];
    }
    case 'replace-constraint': {
      const { constraints, from, to } = remedy;
      const text = `${to ? `replace '${from}' with '${to}' under` : `remove '${from}' from`} ${key('constraints')}`;
      const flags = ['--constraint-rm', from, ...(to ? ['--constraint-add', to] : [])];
      const value = constraints.filter((one) => one !== from).concat(to ?? []);
      return [{ setting: 'constraints', text, flags, edit: { value } }];
    }
  }
}

function valueChange(service: Subject, setting: Scalar, given: string | number): Change {
  const [key, flags] = [settingName(service, setting), [SETTINGS[setting].flag, `${given}`]];
  if (given === 'none' && (setting === 'canary' || setting === 'autoscale'))
    return { setting, flags, text: `remove ${key}`, edit: { value: null } };
  const isShortRestart = setting === 'restart' && !service.file?.isDocker;
  const value = isShortRestart && given === 'none' ? 'no' : given;
  // The loader refuses other rival keys, but this one wins silently.
  const rival = isShortRestart ? ', without deploy.restart_policy,' : '';
  return { setting, flags, text: `set ${key}: ${JSON.stringify(value)}${rival}`, edit: { value } };
}

function changedRoute(route: Route, to: RouteChange): Route {
  if ('check' in to) return { ...route, checkPath: to.check };
  if ('protocol' in to)
    return { ...route, h2c: to.protocol === 'h2c', https: to.protocol === 'https' };
  return { ...route, ...to, ...('tls' in to && { cert: undefined }) };
}

function routeChange(
  { labels, file }: Subject,
  text: string,
  added: readonly Route[],
  removed?: string,
): Change {
  const all = new Map(
    [...storedRoutes(labels), ...added].map((route) => [routeName(route), fileRoute(route)]),
  );
  if (removed) all.delete(removed);
  const flags = removed
    ? ['--route-rm', removed]
    : added.flatMap((route) => ['--route-add', formatRoute(route)]);
  const list = [...all.values()];
  const value = file && keyIn(file, 'routes') === SETTINGS.routes.portable ? list.join(' ') : list;
  return { setting: 'routes', text, flags, edit: { value: list.length > 0 ? value : null } };
}

/** A stored route names versions of its secrets, which in a file would keep later ones from it. */
function fileRoute(route: Route): string {
  const series = (secret: Route['cert']) =>
    secret && { ...secret, name: withoutVersion(secret.name) };
  return formatRoute({ ...route, cert: series(route.cert), basicAuth: series(route.basicAuth) });
}

function publishFlag({ published, isHostMode }: PortEntry, target: string): string[] {
  const [number, protocol] = target.split('/');
  const fields = [
    published !== 0 && `published=${published}`,
    `target=${number}`,
    protocol !== 'tcp' && `protocol=${protocol}`,
    isHostMode && 'mode=host',
  ];
  return ['--publish-add', fields.filter(Boolean).join(',')];
}

function editsOf(file: FileEntry, service: Subject, { setting, edit }: Change): ComposeEdit[] {
  const [owner, key] = [ownerIn(file, service, setting), keyIn(file, setting)];
  const { rival } = SETTINGS[setting];
  const edits = [{ path: [...owner, ...key], ...edit }];
  if (rival && !file.isDocker) edits.push({ path: [...owner, ...rival], value: null });
  // `cron` may be a bare schedule, which the mapping replaces.
  if (key[1] === 'cron' && setting !== 'schedule')
    edits.push({
      path: [...owner, ...SETTINGS.schedule.path],
      value: service.labels[CRON_LABELS.schedule] ?? '',
    });
  return edits;
}
