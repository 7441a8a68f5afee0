import {
  DEFAULT_USER_PORT,
  type ManagerEndpoint,
  USER_LISTENER,
  type UserPortStatus,
} from '../../../common/api/access/users.ts';
import { invalid } from '../../../common/base/errors.ts';
import type { JsonReader } from '../../../common/formats/json/reader.ts';
import { PORT_MAX } from '../../../common/net/port.ts';
import type { ReadTx } from '../../../manager/index.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { UpdateUserPortRequest, UserPort } from '../../../proto/gen/swarm/users.ts';
import { hostOf, joinHostPort } from '../../machine/addresses.ts';
import { refuseOtherFields } from '../convert/cluster/user.ts';
import { clusterOf } from '../lookup.ts';

/** `optionHost` is where this node serves users by its own option. */
export function userPortStatus(
  tx: ReadTx,
  nodeId: string,
  optionHost: string | undefined,
): UserPortStatus {
  const { id, userPort } = clusterOf(tx);
  const managers = [...tx.all('node')]
    .filter((node) => node.managerStatus || node.id === nodeId)
    .map((node) => endpointOf(node, userPort))
    .sort((a, b) => (a.Hostname < b.Hostname ? -1 : 1));
  const own = optionHost ? { Host: optionHost, HasOption: true } : {};
  return {
    ID: id,
    Enabled: userPort?.isEnabled ?? false,
    Port: userPort?.port ?? DEFAULT_USER_PORT,
    Names: userPort?.names ?? [],
    Managers: [
      ...managers.filter((each) => each.NodeID === nodeId).map((each) => ({ ...each, ...own })),
      ...managers.filter((each) => each.NodeID !== nodeId),
    ],
  };
}

function endpointOf(node: Node, setting: UserPort | undefined): ManagerEndpoint {
  const { id, description, managerStatus, status } = node;
  const option = description?.listeners.find(({ name }) => name === USER_LISTENER);
  const known = setting?.nodeHosts.find(({ nodeId }) => nodeId === id)?.host;
  const host = option?.ip || known || hostOf(managerStatus?.addr || status?.addr || '');
  const port = option?.port ?? (setting?.isEnabled ? setting.port : undefined);
  return {
    NodeID: id,
    Hostname: description?.hostname ?? id,
    Host: port && host ? `tcp://${joinHostPort(host, port)}` : undefined,
    HasOption: option !== undefined,
    IsDown: status?.state === NodeState.DOWN,
  };
}

export function userPortUpdateFromApi(json: JsonReader): UpdateUserPortRequest {
  refuseOtherFields(json, ['Enabled', 'Port', 'Names', 'NodeHosts']);
  const port = json.has('Port') ? json.count('Port') : undefined;
  // The request's field has 32 bits.
  if (port && port > PORT_MAX) throw invalid(`invalid port ${port}: use 1 to ${PORT_MAX}`);
  const hosts = json.map('NodeHosts');
  return {
    isEnabled: json.has('Enabled') ? json.boolean('Enabled') : undefined,
    port,
    replacesNames: json.has('Names'),
    names: json.strings('Names'),
    nodeHosts: hosts.names.map((nodeId) => ({ nodeId, host: hosts.string(nodeId) })),
  };
}
