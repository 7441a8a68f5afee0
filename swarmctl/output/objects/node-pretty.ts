import type { NodeObject } from '../../../common/api/docker/objects.ts';
import { capitalize } from '../../../common/base/text.ts';
import { binarySize } from '../../../common/formats/units.ts';
import { type Context, print } from '../context.ts';

/** `node inspect --pretty`. */
export function printNode(context: Context, node: NodeObject): void {
  const { Description: description, Spec: spec, Status: status } = node;
  const level = description.Engine.FeatureLevel;
  const lines = [
    `ID:\t\t\t${node.ID}`,
    ...(spec.Name ? [`Name:\t\t\t${spec.Name}`] : []),
    ...labelLines('Labels:', spec.Labels),
    `Hostname:              \t${description.Hostname ?? ''}`,
    `Joined at:             \t${node.CreatedAt}`,
    'Status:',
    ` State:\t\t\t${capitalize(status.State)}`,
    ...(status.Message ? [` Message:              \t${status.Message}`] : []),
    ` Availability:         \t${node.Drain ? 'Draining' : capitalize(spec.Availability)}`,
    ` Address:\t\t${status.Addr}`,
    ...managerLines(node),
    'Platform:',
    ` Operating System:\t${description.Platform.OS ?? ''}`,
    ` Architecture:\t\t${description.Platform.Architecture ?? ''}`,
    'Resources:',
    ` CPUs:\t\t\t${(description.Resources.NanoCPUs ?? 0) / 1e9}`,
    ` Memory:\t\t${binarySize(description.Resources.MemoryBytes ?? 0)}`,
    ...pluginLines(node),
    `Engine Version:\t\t${description.Engine.EngineVersion ?? ''}`,
    ...(level === undefined ? [] : [`Feature Level:\t\t${level}`]),
    ...labelLines('Engine Labels:', description.Engine.Labels),
    ...tlsLines(node),
  ];
  print(context, lines.join('\n'));
}

function managerLines({ ManagerStatus: manager }: NodeObject): string[] {
  if (!manager) return [];
  return [
    'Manager Status:',
    ` Address:\t\t${manager.Addr}`,
    ` Raft Status:\t\t${capitalize(manager.Reachability)}`,
    ` Leader:\t\t${manager.Leader ? 'Yes' : 'No'}`,
  ];
}

function pluginLines({ Description }: NodeObject): string[] {
  const plugins = Description.Engine.Plugins ?? [];
  const types = [...new Set(plugins.map((plugin) => plugin.Type))].sort();
  if (types.length === 0) return [];
  const names = (type: string) => plugins.filter((p) => p.Type === type).map((p) => p.Name);
  return ['Plugins:', ...types.map((type) => ` ${type}:\t\t${names(type).join(', ')}`)];
}

function labelLines(title: string, labels: Record<string, string> | null | undefined): string[] {
  const entries = Object.entries(labels ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  return entries.length === 0
    ? []
    : [title, ...entries.map(([key, value]) => ` - ${key}=${value}`)];
}

function tlsLines({ Description: { TLSInfo: tls } }: NodeObject): string[] {
  if (!tls?.TrustRoot) return [];
  return [
    'TLS Info:',
    ` TrustRoot:\n${tls.TrustRoot.trimEnd()}`,
    '',
    ` Issuer Subject:\t${tls.CertIssuerSubject ?? ''}`,
    ` Issuer Public Key:\t${tls.CertIssuerPublicKey ?? ''}`,
  ];
}
