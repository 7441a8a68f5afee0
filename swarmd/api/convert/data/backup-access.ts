import { normalizeAddress } from '../../../../common/data/backups/address.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { BackupTargetSpec, type TargetCredentials } from '../../../../proto/gen/swarm/backups.ts';

/** Reads a `TargetAccess` and its `Name`. */
export function targetSpecFromApi(json: JsonReader): BackupTargetSpec {
  return BackupTargetSpec.fromPartial({
    annotations: { name: json.string('Name') },
    address: normalizeAddress(json.string('Address')),
    password: json.string('Password'),
    credentials: credentialsFromApi(json) ?? {},
  });
}

export function credentialsFromApi(body: JsonReader): TargetCredentials | undefined {
  const json = body.object('Credentials');
  return (
    json && {
      accessKeyId: json.string('AccessKeyID'),
      secretAccessKey: json.string('SecretAccessKey'),
      region: json.string('Region'),
      caCertificate: json.string('CACertificate'),
      sshKey: json.string('SSHKey'),
      knownHosts: json.string('KnownHosts'),
    }
  );
}
