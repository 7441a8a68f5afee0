import { SwarmError } from '../../../../common/base/errors.ts';
import { type DeviceRequest, isCdiName } from '../../../../common/docker/containers/devices.ts';

/** The CDI kinds of Docker's GPU drivers. */
const GPU_KINDS: ReadonlyMap<string, string> = new Map([
  ['nvidia', 'nvidia.com/gpu'],
  ['amd', 'amd.com/gpu'],
]);

/** Throws SWM_INVALID_ARGUMENT for a request that no CDI spec could satisfy. */
export function checkDeviceRequest(request: DeviceRequest): void {
  const { Capabilities, Count = 0, DeviceIDs, Driver = '', Options } = request;
  const ids = DeviceIDs ?? [];
  const isGpu = Driver ? GPU_KINDS.has(Driver) : Capabilities?.flat().includes('gpu');
  if (Driver !== 'cdi' && !isGpu) {
    const capabilities = JSON.stringify(Capabilities ?? []);
    throw invalid(`could not select device driver "${Driver}" with capabilities: ${capabilities}`);
  }
  if (Object.keys(Options ?? {}).length > 0) throw invalid('device requests take no options');
  if (Count < -1) throw invalid(`invalid device count ${Count}`);
  if (Count !== 0 && (ids.length > 0 || Driver === 'cdi')) {
    throw invalid('cannot set Count on a device request with DeviceIDs or the cdi driver');
  }
  const wrong = Driver === 'cdi' ? ids.find((id) => !isCdiName(id)) : undefined;
  if (wrong !== undefined) throw invalid(`invalid CDI device name ${JSON.stringify(wrong)}`);
}

/** The CDI names that a checked request stands for, given those that the node has. */
export function requestedNames(
  { Count = 0, DeviceIDs, Driver = '' }: DeviceRequest,
  known: readonly string[],
): { names: readonly string[] } | { problem: string } {
  const ids = DeviceIDs ?? [];
  if (Driver === 'cdi' || (Count === 0 && ids.length === 0)) return { names: ids };
  const kinds = new Set(known.map(kindOf).filter((kind) => kind.endsWith('/gpu')));
  const kind = GPU_KINDS.get(Driver) ?? (kinds.size === 1 ? [...kinds][0] : undefined);
  if (!kind && kinds.size > 1) {
    return { problem: '--gpus is ambiguous on this node, use --device with a CDI name' };
  }
  if (!kind || !kinds.has(kind)) return { problem: '--gpus found no GPU on this node' };
  if (ids.length > 0) return { names: ids.map((id) => `${kind}=${id}`) };
  const all = `${kind}=all`;
  if (Count < 0 && known.includes(all)) return { names: [all] };
  const named = known.filter((name) => kindOf(name) === kind && name !== all);
  // Vendors list each GPU twice, by index and by UUID.
  const indexed = named.filter((name) => /=\d+$/.test(name));
  const gpus = indexed.length > 0 ? indexed : named;
  if (Count > gpus.length) {
    return { problem: `--gpus asks for ${Count} GPUs, but this node has ${gpus.length}` };
  }
  return { names: Count < 0 ? gpus : gpus.slice(0, Count) };
}

const kindOf = (name: string): string => name.slice(0, name.indexOf('='));

function invalid(message: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message, {
    hint: 'Use --device with a CDI name such as vendor.com/gpu=0, or --gpus with all, a count or device=ID.',
  });
}
