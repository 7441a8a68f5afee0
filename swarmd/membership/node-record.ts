import { isIPv6 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { errorMessage, failedPrecondition, invalid } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import {
  type AddressRequest,
  DEFAULT_DATA_PATH_PORT,
  hostOf,
  joinHostPort,
  resolveAddresses,
  splitHostPort,
} from '../machine/addresses.ts';
import { listInterfaces } from '../machine/interfaces.ts';
import { type NodeRecord, writeNodeRecord } from './node-files.ts';
import { followInterface, movedFrom } from './relocation.ts';

/** What clients send without `--listen-addr`. */
export const DEFAULT_LISTEN_ADDR = '0.0.0.0:2377';

/**
 * The record of a node that is to have these addresses. One that joins managers by IPv6 is of that family
 * itself where it has both. Throws where they are none of this machine.
 */
export function nodeRecord(
  wanted: AddressRequest,
  dataPathPort: number,
  managers: readonly string[],
): NodeRecord {
  const interfaces = listInterfaces();
  const isByIpv6 = managers.some((addr) => addr.startsWith('['));
  const addresses = resolveAddresses(wanted, interfaces, isByIpv6 ? 6 : 4);
  const record = { ...addresses, dataPathPort: dataPathPort || DEFAULT_DATA_PATH_PORT, managers };
  return followInterface(record, interfaces);
}

/**
 * `stored` as it is after this machine got other addresses, written down. Where that cannot be done
 * it is found out again next time.
 */
export async function relocated(
  stored: NodeRecord,
  { stateDir, logger }: { readonly stateDir: string; readonly logger: Logger },
): Promise<NodeRecord> {
  const record = movedFrom(stored, followInterface(stored, listInterfaces()));
  if (isDeepStrictEqual(record, stored)) return stored;
  const [was, is] = [stored.advertiseAddr, record.advertiseAddr];
  if (was !== is) logger.warn({ was, is }, 'the address of this machine has changed');
  await writeNodeRecord(stateDir, record).catch((error: unknown) => {
    logger.warn({ err: errorMessage(error) }, 'failed to store the address of this node');
  });
  return record;
}

/** For `--force-new-cluster` and `join` on a member: fields that the request omits keep their stored values. */
export function amendedRecord(stored: NodeRecord, request: AddressRequest): NodeRecord {
  const { advertiseAddr, listenAddr, dataPathAddr, dataPathPort } = stored;
  // A new advertised address may need the default, since the stored listen address may be the old one.
  const isMoving = ![advertiseAddr, hostOf(advertiseAddr), ''].includes(request.advertiseAddr);
  const isDefault = request.listenAddr === DEFAULT_LISTEN_ADDR && !isMoving;
  const kept = {
    advertiseAddr: request.advertiseAddr || advertiseAddr,
    listenAddr: (!isDefault && request.listenAddr) || listenAddr,
    dataPathAddr:
      request.dataPathAddr || (dataPathAddr === hostOf(advertiseAddr) ? '' : dataPathAddr),
  };
  const record = nodeRecord(kept, dataPathPort, []);
  requireSameAddressFamily(stored, record);
  return movedFrom(stored, record);
}

/**
 * Containers that run are on networks of one family, with packets of its size. Throws SWM_FAILED_PRECONDITION
 * where `next` has another one than `stored`.
 */
function requireSameAddressFamily(stored: NodeRecord, next: NodeRecord): void {
  const familyOf = ({ dataPathAddr }: NodeRecord) => (isIPv6(dataPathAddr) ? 'IPv6' : 'IPv4');
  const [was, is] = [familyOf(stored), familyOf(next)];
  if (was === is) return;
  const message = `this node joined its swarm over ${was}, and cannot change to ${is} while it is a manager`;
  throw failedPrecondition(
    message,
    'Back up the swarm with "swarmctl swarm backup", leave it, and run "swarmctl swarm recover" with --advertise-addr.',
  );
}

/** The address of a manager that a user gave, with the port that it left out. */
export function managerAddr(addr: string): string {
  const parsed = splitHostPort(addr, 2377);
  if (!parsed?.host) {
    throw invalid(
      `"${addr}" is not a valid manager address`,
      'use HOST:PORT, as printed by `swarmctl join-token worker`',
    );
  }
  return joinHostPort(parsed.host, parsed.port);
}
