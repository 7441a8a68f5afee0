import type { Command } from 'commander';
import { inspectContainer } from '../../container/inspect.ts';
import { type Context, forEachName, print } from '../../output/context.ts';

export function register(parent: Command, context: Context): void {
  parent
    .command('port')
    .description('List the published ports of a container')
    .argument('<container>')
    .argument('[port]', 'container port, as PORT[/PROTOCOL]')
    .action(async (name: string, port?: string) => {
      const { NetworkSettings } = await inspectContainer(context, name);
      const wanted = port && (port.includes('/') ? port : `${port}/tcp`);
      const lines = Object.entries(NetworkSettings.Ports ?? {}).flatMap(([key, bindings]) => {
        if (wanted && key !== wanted) return [];
        const places = (bindings ?? []).map(({ HostIp, HostPort }) =>
          HostIp.includes(':') ? `[${HostIp}]:${HostPort}` : `${HostIp}:${HostPort}`,
        );
        return places.map((place) => (wanted ? place : `${key} -> ${place}`));
      });
      for (const line of lines.sort()) print(context, line);
      if (!wanted || lines.length > 0) return;
      await forEachName(context, [name], async () => {
        throw new Error(`no public port '${wanted}' published for ${name}`);
      });
    });
}
