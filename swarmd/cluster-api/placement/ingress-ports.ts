import { SwarmError } from '../../../common/errors.ts';
import type { ReadTx } from '../../../manager/index.ts';
import { PortConfig_Protocol, PortConfig_PublishMode } from '../../../proto/gen/swarm/types.ts';

/** Throws SWM_FAILED_PRECONDITION for a port, such as `80/tcp`, that a service has on every node. */
export function refuseIngressPorts(tx: ReadTx, wanted: readonly string[]): void {
  if (wanted.length === 0) return;
  for (const { endpoint, id, spec } of tx.all('service')) {
    const taken = (endpoint?.ports ?? [])
      .filter(({ publishMode }) => publishMode === PortConfig_PublishMode.INGRESS)
      .map((port) => `${port.publishedPort}/${PortConfig_Protocol[port.protocol]}`)
      .map((port) => port.toLowerCase())
      .find((port) => wanted.includes(port));
    if (taken === undefined) continue;
    const service = spec?.annotations?.name || id;
    const message = `no node fits: the service ${service} has port ${taken} on all of them. Publish another one`;
    throw new SwarmError('SWM_FAILED_PRECONDITION', message);
  }
}
