import { SwarmError } from '../../../../common/base/errors.ts';
import type { CdiEdits, CdiNode } from '../../../runtime/oci/cdi/spec.ts';
import type { SpecInput } from '../../../runtime/oci/spec.ts';
import type { OciDevice, OciHooks, OciUser } from '../../../runtime/oci/types.ts';
import { deviceAt } from './devices.ts';

/** The mode that runc gives a node without one. */
const DEFAULT_MODE = 0o666;

/**
 * Adds the edits of CDI devices to a container. As the specification says, they replace variables,
 * devices and mounts of the same name. Throws SWM_INVALID_ARGUMENT if the host lacks a device node.
 */
export async function withCdiEdits(
  input: SpecInput,
  edits: readonly CdiEdits[],
): Promise<SpecInput> {
  if (edits.length === 0) return input;
  const { config, user } = input;
  const nodes = edits.flatMap((edit) => edit.nodes);
  const added = await Promise.all(
    nodes.map(async (node) => ({ device: await deviceOf(node, user), access: node.access })),
  );
  const devices = new Map([...input.devices, ...added].map((one) => [one.device.path, one]));
  const gids = new Set([...user.additionalGids, ...edits.flatMap((edit) => edit.gids)]);
  const hooks: OciHooks = {};
  for (const { name, hook } of edits.flatMap((edit) => edit.hooks)) {
    hooks[name] = [...(hooks[name] ?? []), hook];
  }
  return {
    ...input,
    config: { ...config, Env: [...(config.Env ?? []), ...edits.flatMap(({ env }) => env)] },
    user: { ...user, additionalGids: [...gids] },
    mounts: [...input.mounts, ...edits.flatMap(({ mounts }) => mounts)],
    devices: [...devices.values()],
    hooks,
  };
}

async function deviceOf(node: CdiNode, user: OciUser): Promise<OciDevice> {
  const { fileMode, hostPath, major = 0, minor = 0, path, type } = node;
  // The container's user owns the node, so that it can open it whatever the mode.
  const owner = { uid: node.uid ?? user.uid, gid: node.gid ?? user.gid };
  if (type === 'p' || (type && major > 0)) {
    return { path, type, major, minor, fileMode: (fileMode ?? DEFAULT_MODE) & 0o7777, ...owner };
  }
  const host = await deviceAt(hostPath, path);
  if (!host || (type && type !== host.type)) {
    const reason = host ? `is not of type ${type}` : 'is missing on this node';
    throw new SwarmError('SWM_INVALID_ARGUMENT', `device ${hostPath} of a CDI spec ${reason}`, {
      hint: 'Load its driver, or generate the CDI spec again.',
    });
  }
  return { ...host, fileMode: (fileMode ?? host.fileMode) & 0o7777, ...owner };
}
