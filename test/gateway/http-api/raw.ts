import { once } from 'node:events';
import { connect } from 'node:net';

/** Sends a request with exactly these headers on a new connection. */
export async function ask(url: string, line: string, headers: readonly string[], body = '') {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk;
  });
  // The server must close the connection at the end of the response.
  const lines = [line, ...headers.filter((header) => !header.startsWith('Connection:')), 'Connection: close'];
  socket.write(`${lines.join('\r\n')}\r\n\r\n${body}`);
  await once(socket, 'close');
  const [head = '', content = ''] = text.split('\r\n\r\n');
  return { status: Number(/^HTTP\/1\.1 (\d+)/.exec(head)?.[1]), text: content, json: parse(content) };
}

function parse(text: string) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
