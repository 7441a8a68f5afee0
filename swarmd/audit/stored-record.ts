import { AUDIT_OUTCOMES, type AuditRecord } from '../../common/api/access/audit.ts';
import { ROLES } from '../../common/api/access/roles.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { checksumOf } from '../../common/system/storage/checksum.ts';
import {
  number,
  object,
  oneOf,
  optional,
  type Shape,
  string,
} from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';

const AUDIT_FORMAT = new StoredFormat({
  shape: object<AuditRecord>({
    Time: string,
    Node: string,
    Sequence: number,
    ID: optional(string),
    User: string,
    Role: optional(oneOf(...ROLES)),
    Via: string as Shape<AuditRecord['Via']>,
    From: optional(string),
    Action: string,
    Object: optional(string),
    Stack: optional(string),
    Detail: optional(string),
    Outcome: oneOf(...AUDIT_OUTCOMES),
    Error: optional(string),
  }),
});

const SOURCE = {
  name: 'an audit record',
  damaged: (what: string) => new SwarmError('SWM_DAMAGED', what),
};
const TRAILER_LENGTH = trailerOf('').length;

/** One line of JSON whose last member is the checksum of the others. */
export function encodeLine(record: AuditRecord): string {
  const json = JSON.stringify(AUDIT_FORMAT.stamp(record));
  return `${json.slice(0, -1)}${trailerOf(json)}\n`;
}

/** Throws SWM_DAMAGED or SWM_NEWER_FORMAT. */
export function decodeLine(line: string): AuditRecord {
  const json = `${line.slice(0, -TRAILER_LENGTH)}}`;
  if (!line.endsWith(trailerOf(json))) throw SOURCE.damaged('its checksum is wrong');
  return AUDIT_FORMAT.load(() => JSON.parse(json), SOURCE);
}

function trailerOf(json: string): string {
  return `,"checksum":"${checksumOf(json)}"}`;
}
