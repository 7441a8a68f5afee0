import {
  type DataPath,
  type DataPathConfig,
  type DataPathMode,
  EncryptionStage,
} from '../../proto/gen/swarm/data_path.ts';

const UNPROTECTED: DataPathMode = { isFiltered: false, encryption: EncryptionStage.OFF };

export function modeInEffect(dataPath: DataPath | undefined): DataPathMode {
  return dataPath?.mode ?? UNPROTECTED;
}

export function targetOf(config: DataPathConfig | undefined): DataPathMode {
  const encryption = config?.isEncrypted ? EncryptionStage.ON : EncryptionStage.OFF;
  return { isFiltered: config?.isFiltered ?? false, encryption };
}

/**
 * One step from `mode` towards `target`; undefined if they are equal. The filter is lifted first, since that
 * ends an outage, and enforced last, since encryption may be what lets it pass.
 */
export function stepTowards(mode: DataPathMode, target: DataPathMode): DataPathMode | undefined {
  if (mode.isFiltered && !target.isFiltered) return { ...mode, isFiltered: false };
  const direction = Math.sign(target.encryption - mode.encryption);
  if (direction !== 0) return { ...mode, encryption: mode.encryption + direction };
  return mode.isFiltered === target.isFiltered ? undefined : target;
}

export function sendsEncrypted(stage: EncryptionStage | undefined): boolean {
  return stage === EncryptionStage.SENDING || stage === EncryptionStage.ON;
}
