import type { ServerResponse } from 'node:http';

type ResponseHeaders = Readonly<Record<string, string>>;

export function sendJson(response: ServerResponse, status: number, value: unknown, headers: ResponseHeaders = {}): void {
  send(response, status, 'application/json', Buffer.from(`${JSON.stringify(value)}\n`), headers);
}

export function send(response: ServerResponse, status: number, contentType: string, body: Uint8Array, headers: ResponseHeaders = {}): void {
  response
    .writeHead(status, {
      'content-type': contentType,
      'content-length': body.length,
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      ...headers,
    })
    .end(body);
}
