import { request } from 'node:https';
import { readAtMost } from '../../../../common/async/read-at-most.ts';
import type { PostJson } from './external-ca.ts';
import type { NodeFiles } from './state-files.ts';

const MAX_ANSWER_BYTES = 1024 * 1024;

/** `PostJson` by HTTPS: the server is verified by the roots given, and shown our certificate. */
export const httpsPost: PostJson = (url, body, tls, signal) =>
  new Promise((resolve, reject) => {
    const text = JSON.stringify(body);
    const outgoing = request(url, optionsOf(text, tls, signal), (response) => {
      readAtMost(response, MAX_ANSWER_BYTES, () => new Error('the response exceeds 1 MiB')).then(
        (bytes) => resolve({ status: response.statusCode ?? 0, text: bytes.toString() }),
        reject,
      );
    });
    outgoing.on('error', reject);
    outgoing.end(text);
  });

function optionsOf(text: string, tls: NodeFiles, signal: AbortSignal) {
  return {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) },
    // A connection of its own: certificate and roots may be others the next time.
    agent: false,
    signal,
    ca: tls.rootCaPem,
    cert: tls.certificatePem,
    key: tls.keyPem,
  } as const;
}
