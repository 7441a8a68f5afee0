import type { ContainerCreateBody } from '../../types.ts';

/** Warnings for options that are accepted for compatibility but have no effect on this engine. */
export function ignoredOptionWarnings(
  body: ContainerCreateBody,
  isLocalNetwork: (network: string) => boolean,
): string[] {
  const { CpuRealtimePeriod, CpuRealtimeRuntime, SecurityOpt, StorageOpt } = body.HostConfig ?? {};
  const warnings: string[] = [];
  if (CpuRealtimePeriod || CpuRealtimeRuntime) {
    warnings.push(
      '--cpu-rt-period and --cpu-rt-runtime are ignored: the container gets no real-time CPU budget.',
    );
  }
  const { CpuPeriod = 0, CpuQuota = 0, NanoCpus = 0 } = body.HostConfig ?? {};
  if (NanoCpus > 0 && (CpuPeriod > 0 || CpuQuota > 0)) {
    warnings.push('--cpu-period and --cpu-quota are ignored: --cpus overrides them.');
  }
  if (Object.keys(StorageOpt ?? {}).length > 0) {
    warnings.push("--storage-opt is ignored: the container's root filesystem has no size limit.");
  }
  if (SecurityOpt?.some((option) => /^label[=:](?!disable$)/.test(option))) {
    warnings.push('--security-opt label is ignored: the container gets no SELinux label.');
  }
  if (body.HostConfig?.UTSMode === 'host' && (body.Hostname || body.Domainname)) {
    warnings.push("--hostname and --domainname are ignored: --uts host shares the node's names.");
  }
  return [...warnings, ...endpointWarnings(body, isLocalNetwork)];
}

function endpointWarnings(
  { HostConfig, NetworkingConfig }: ContainerCreateBody,
  isLocalNetwork: (network: string) => boolean,
): string[] {
  const mode = HostConfig?.NetworkMode;
  return Object.entries(NetworkingConfig?.EndpointsConfig ?? {}).flatMap(([network, endpoint]) => {
    const isDefault = network === 'default';
    const hasNoInterface = mode === 'host' || mode === 'none';
    if (hasNoInterface && network !== mode && !isDefault) {
      return `Network ${network} is ignored: the network mode is ${mode}.`;
    }
    const isOnBridge = !hasNoInterface && (isDefault || isLocalNetwork(network));
    if (isOnBridge || !endpoint?.IPAMConfig?.LinkLocalIPs?.length) return [];
    return `--link-local-ip is ignored on network ${network}: only local bridge networks support it.`;
  });
}
