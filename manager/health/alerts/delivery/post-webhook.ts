import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { WebhookRequest } from './notification.ts';

/** Resolves with the status code. */
export type PostWebhook = (request: WebhookRequest, signal: AbortSignal) => Promise<number>;

/** Follows no redirect, and closes the connection without reading the response body. */
export const postWebhook: PostWebhook = ({ url, headers, body }, signal) =>
  new Promise((resolve, reject) => {
    const target = new URL(url);
    const send = target.protocol === 'https:' ? httpsRequest : httpRequest;
    const request = send(target, { method: 'POST', headers, signal, agent: false }, (response) => {
      resolve(response.statusCode ?? 0);
      response.destroy();
    });
    request.on('error', reject).end(body);
  });
