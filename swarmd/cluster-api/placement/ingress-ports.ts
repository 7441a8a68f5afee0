import { failedPrecondition } from '../../../common/base/errors.ts';
import type { ReadTx } from '../../../manager/index.ts';
import { PortConfig_Protocol, PortConfig_PublishMode } from '../../../proto/gen/swarm/types.ts';

/** Throws SWM_FAILED_PRECONDITION if a service publishes one of the ports (`80/tcp`) in ingress mode. */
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
    const message = `no node fits: service ${service} publishes port ${taken} on all nodes. Choose another port`;
    throw failedPrecondition(message);
  }
}
