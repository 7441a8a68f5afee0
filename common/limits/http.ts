import { MESSAGE_LENGTH_MAX } from '../base/errors.ts';
import type { LimitTable } from './limit.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

const FEWER_PORTS = 'If the entries are ports, publish a narrower range or use --network host.';

/** These apply to the Engine API and the cluster API, on every socket. */
export const REQUEST_LIMITS = {
  headerBytes: { subject: 'URL and headers of a request', max: 4 * MIB, unit: 'bytes' },
  path: { subject: 'URL path', max: 4_096, unit: 'characters' },
  queryParameters: { subject: 'query parameters of a request', max: 20_000 },
  queryValue: { subject: 'one query parameter', max: MIB, unit: 'characters' },
  filterValues: { subject: 'filter values of a request', max: 20_000 },
  pattern: {
    subject:
      'a pattern in a filter, a log option or `.dockerignore`, or a constraint or affinity of a container',
    max: 1_024,
    unit: 'characters',
  },
  rules: { subject: 'constraints, or affinities, of a request to the cluster API', max: 256 },
  time: { subject: 'a timestamp or duration in a query', max: 128, unit: 'characters' },
  registryAuth: { subject: 'X-Registry-Auth header', max: 64 * KIB, unit: 'bytes' },
  registryConfig: { subject: 'X-Registry-Config header', max: MIB, unit: 'bytes' },
  bodyBytes: { subject: 'JSON request body', max: 8 * MIB, unit: 'bytes' },
  jsonDepth: { subject: 'nesting of JSON', max: 100, unit: 'levels' },
  jsonValues: { subject: 'values in a JSON document', max: 200_000, hint: FEWER_PORTS },
  jsonKeys: { subject: 'keys of one JSON object', max: 32_768, hint: FEWER_PORTS },
} as const satisfies LimitTable;

/** A stream whose client falls further behind is ended. Logs, stats and attach slow down instead. */
export const RESPONSE_LIMITS = {
  pendingEvents: { subject: 'events that a client has not read yet', max: 4_096 },
  pendingBytes: {
    subject: 'events, or build and pull progress, that a client has not read yet',
    max: 32 * MIB,
    unit: 'bytes',
  },
  nodeResponse: {
    subject: "one node's part of a list or other JSON response that a manager collects",
    max: 32 * MIB,
    unit: 'bytes',
  },
  nodeLine: {
    subject: 'one event, progress or other JSON line that a manager reads from a node',
    max: 4 * MIB,
    unit: 'bytes',
  },
  nodeStatusLines: {
    subject:
      "one node's status lines in a pull or load on several nodes, without the progress of layers",
    max: 4 * MIB,
    unit: 'bytes',
  },
  nodeAcknowledgement: {
    subject:
      "a node's response to a request to copy an image, or to a query for its images and layers",
    max: 256 * KIB,
    unit: 'bytes',
  },
  gossipResponse: { subject: "a node's response to a gossip sync", max: 8 * MIB, unit: 'bytes' },
  errorMessage: {
    subject: 'an error message; the middle of a longer one is omitted',
    max: MESSAGE_LENGTH_MAX,
    unit: 'characters',
  },
} as const satisfies LimitTable;
