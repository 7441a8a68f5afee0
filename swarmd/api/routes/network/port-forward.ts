import { invalid } from '../../../../common/base/errors.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { PORT_FORWARD_LIMITS } from '../../../../common/limits/port-forward.ts';
import { isPort } from '../../../../common/net/port.ts';
import { Tunnel } from '../../../../common/port-forward/tunnel.ts';
import type { RouteGroup } from '../../components.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { RAW_STREAM } from '../../http/stream-reply.ts';
import { hijack, upgradeBody } from '../../http/upgrade.ts';
import { addressesOf, ContainerPorts } from '../containers/ports.ts';

/** A tunnel reaches only the ports that its request, and so its audit record, names. */
export const portForwardRoutes: RouteGroup = (app, components) => {
  const containerPorts = new ContainerPorts(components);

  app.post<ByName>('/containers/:name/port-forward', async (request, reply) => {
    const { id } = components.node.engine.get(request.params.name);
    const query = new Query(request);
    const ports = portsIn(query, 'port');
    if (ports.length === 0) throw invalid('the query parameter port is required');
    if (!upgradeBody(request.raw)) throw invalid('port forwarding requires "Upgrade: tcp"');
    const listeners = containerPorts.listeners(id);
    for (const port of portsIn(query, 'check')) addressesOf(listeners, port);
    const tunnel = new Tunnel(
      hijack(request, reply, RAW_STREAM),
      components.clock,
      async (port) => {
        if (!ports.includes(port)) throw invalid(`the tunnel was not opened for port ${port}`);
        return containerPorts.dial(id, port);
      },
    );
    await tunnel.closed;
  });
};

function portsIn(query: Query, key: string): number[] {
  const texts = query.strings(key);
  checkLimit(PORT_FORWARD_LIMITS.ports, key, texts.length);
  return texts.map((text) => {
    if (/^[1-9]\d{0,4}$/.test(text) && isPort(Number(text))) return Number(text);
    throw invalid(`invalid value for ${key}: expected a port from 1 to 65535, found "${text}"`);
  });
}
