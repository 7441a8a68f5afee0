import type { ContainerCreateBody } from '../types.ts';

/** Warnings for options that are accepted for compatibility but have no effect on this engine. */
export function ignoredOptionWarnings(body: ContainerCreateBody): string[] {
  const { CpuRealtimePeriod, CpuRealtimeRuntime, SecurityOpt, StorageOpt } = body.HostConfig ?? {};
  const endpoints = Object.values(body.NetworkingConfig?.EndpointsConfig ?? {});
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
  if (endpoints.some((endpoint) => endpoint?.IPAMConfig?.LinkLocalIPs?.length)) {
    warnings.push('--link-local-ip is ignored: the container does not get these addresses.');
  }
  return warnings;
}
