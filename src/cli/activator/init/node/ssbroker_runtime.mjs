// Connects your handlers to the activator. Written by ssbroker VERSION; `ssbroker init --update-runtime` replaces it.
//
// Deploy it with your code. It needs no package, and importing it has no side effects.
import { createHmac, timingSafeEqual } from 'node:crypto';
import { readFileSync, realpathSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { buffer } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { inspect } from 'node:util';

const MAX_REQUEST_BYTES = 1 << 20;
const TOLERANCE_SECONDS = 300;

// `throw new Reject('why')` makes the message a dead letter at once.
export class Reject extends Error {}

// `throw new Postpone(30)` has the message delivered again after so many seconds, without counting a failure.
export class Postpone extends Error {
  constructor(seconds) {
    super(`${Math.max(0, Math.round(seconds * 1000))}ms`);
  }
}

// Whether the module with this `import.meta.url` was started as the program, also by `node .` or through a symbolic link.
export function isMain(url) {
  try {
    return realpathSync(createRequire(url).resolve(process.argv[1])) === realpathSync(new URL(url));
  } catch {
    // There is no program file, as with `node --eval`.
    return false;
  }
}

// Running a handler

// An error that `handle` returns counts as thrown. One in an array does not, because `handle` has gone on after it.
async function resultOf(returned) {
  const result = await finish(returned);
  if (result instanceof Error) throw result;
  return result;
}

// Returns the final result of `handle`. A generator has done no work until it is run here.
async function finish(pending) {
  const result = await pending;
  if (Array.isArray(result)) return Promise.all(result.map(finish));
  const steps = result?.[Symbol.asyncIterator]?.() ?? (result?.next && result[Symbol.iterator]?.());
  if (!steps) return result;
  const parts = [];
  for (let step; !step?.done; ) {
    step = await steps.next(parts.at(-1));
    parts.push(await (step.done ? resultOf : finish)(step.value));
  }
  return parts.filter((part) => typeof part === 'string').join('') || undefined;
}

// Returns a reply as bytes. A string is in UTF-8, and any other value but bytes is JSON.
function replyBytes(result) {
  const reply = typeof result === 'string' || result instanceof Uint8Array ? result : JSON.stringify(result);
  if (reply === undefined) throw new TypeError(`a reply cannot be a ${typeof result}`);
  return Buffer.from(reply);
}

const isUtf8 = (bytes) => Buffer.from(bytes.toString()).equals(bytes);

// Follows `cause`, and the first error of an AggregateError.
function innermostCause(error) {
  const seen = new Set();
  while (!seen.has(error)) {
    seen.add(error);
    error = error?.cause ?? (error instanceof AggregateError ? error.errors[0] : null) ?? error;
  }
  return error;
}

// Any value can be thrown, and operators often search for its code.
function summaryOf(error) {
  if (typeof error === 'string') return error;
  if (!(error instanceof Error)) return inspect(error, { breakLength: Infinity });
  return error.code && !String(error).includes(error.code) ? `${error} (${error.code})` : String(error);
}

const framesOf = (error) => String(error?.stack).split('\n').filter((line) => /^\s+at /.test(line));

// Returns the exception, its innermost cause and the stack trace.
function describe(error) {
  const cause = innermostCause(error);
  const frames = framesOf(error);
  let summary = summaryOf(error);
  if (cause !== error) {
    summary = `${summary.slice(0, 500)} ---> ${summaryOf(cause)}`;
    if (cause.stack) frames.push(`Caused by ${cause.name}`, ...framesOf(cause));
  }
  summary = summary.slice(0, 1000);
  return frames.length > 0 ? [summary, 'Stack trace:', ...frames].join('\n') : summary;
}

// The feed protocol

// Calls `handle(text, message)` for each message. With a message type as the program's argument, it also replies.
export async function runFeed(handle) {
  const replyType = process.argv[2];
  // From here on, console.log and process.stdout write to stderr, and so to the activator's log.
  const write = process.stdout.write.bind(process.stdout);
  process.stdout.write = process.stderr.write.bind(process.stderr);
  process.on('uncaughtExceptionMonitor', reportCrash);

  // Each line after the greeting is a message. The activator closes stdin when the handler is to exit.
  for await (const line of lines(process.stdin)) {
    const message = JSON.parse(line);
    if (message.hello === undefined) {
      const answer = { id: message.id, ...(await decide(handle, message, replyType)) };
      // The first line break ends any output that lacks its own.
      await new Promise((written) => write(`\n${JSON.stringify(answer)}\n`, written));
    } else if (message.hello !== 1) {
      throw new Error(`feed protocol ${message.hello} is not supported`);
    }
  }

  // An open connection pool or timer would keep the process alive.
  process.stderr.write('', () => process.exit(0));
}

// The activator lists a crash with the last line of stderr, where Node.js would print its own version.
function reportCrash(error) {
  // The application may handle the error itself.
  if (process.listenerCount('uncaughtException') > 0 || process.hasUncaughtExceptionCaptureCallback()) return;
  console.error(error);
  console.error(describe(error).split('\n')[0]);
  process.exit(1);
}

// Returns the text of a body, or undefined if it is binary. A large body arrives as a file.
async function textOf(body) {
  if (body === null) return '';
  if (!body.file || !body.encoding) return body.text;
  // Without `stream`, some versions of Node.js read windows-1252 as ISO-8859-1.
  return new TextDecoder(body.encoding).decode(await readFile(body.file), { stream: true });
}

async function decide(handle, message, replyType) {
  try {
    const text = await textOf(message.body);
    if (text === undefined) return { dead: 'the body is not text' };
    const reply = await resultOf(handle(text, message));
    if (!replyType || reply == null) return { done: true };
    const bytes = replyBytes(reply);
    const body = isUtf8(bytes) ? { text: bytes.toString() } : { base64: bytes.toString('base64') };
    return { reply: { type: replyType, body }, done: true };
  } catch (error) {
    if (error instanceof Reject) return { dead: shortened(error.message || 'the handler rejected the message') };
    if (error instanceof Postpone) return { retry: error.message };
    console.error(error);
    return { fail: shortened(describe(error)) };
  }
}

// The round trip through UTF-8 repairs a character that was cut in half.
const shortened = (reason) => Buffer.from(reason.slice(0, 2000)).toString();

// Some versions of node:readline also split at U+2028, which a message can contain.
async function* lines(input) {
  let rest = '';
  for await (const chunk of input.setEncoding('utf8')) {
    const parts = (rest + chunk).split('\n');
    rest = parts.pop();
    yield* parts;
  }
}

// HTTP delivery

// Returns a route for Express or node:http. It checks each request's signature, and calls `handle(id, text)`.
// With `sendsResponses`, the result of `handle` becomes the response, which `ssbroker init --reply` sends as the reply.
export function requestListener(handle, secret, { sendsResponses = false } = {}) {
  const key = Buffer.from(String(secret ?? '').trim().replace('whsec_', ''), 'base64');
  if (key.length === 0) throw new Error('the secret is empty; pass the text of webhook.secret');

  return async (request, response) => {
    const answering = answerRequest(handle, request, key, sendsResponses);
    const [status, text, decision] = await answering.catch(() => [500, 'the request could not be read']);
    if (decision) response.setHeader('ssbroker-decision', decision);
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(text);
  };
}

// Returns the status, the body and the header ssbroker-decision.
async function answerRequest(handle, request, key, sendsResponses) {
  // The signature covers the exact bytes, which a body parser does not keep.
  if (request.readableEnded) {
    return [500, "the body was already read; add this route before any body parser, or use Fastify's hook onRequest"];
  }
  if (!(Number(request.headers['content-length']) <= MAX_REQUEST_BYTES)) {
    // The activator sees the response only if it can finish its request.
    await finished(request.resume());
    return [413, 'the body is too large', 'dead'];
  }
  const body = await buffer(request);
  // After 401, messages wait until both sides have the same secret.
  if (!isSigned(request.headers, body, key)) return [401, 'the signature is not valid'];
  // The bytes of a body that the activator cannot read can be valid UTF-8 by chance, so its header counts too.
  if (request.headers['ssbroker-binary'] || !isUtf8(body)) return [415, 'the body is not text', 'dead'];

  try {
    const result = await resultOf(handle(request.headers['webhook-id'], body.toString()));
    if (result == null || !sendsResponses) return [204];
    return [200, replyBytes(result)];
  } catch (error) {
    if (error instanceof Reject) return [422, error.message, 'dead'];
    if (error instanceof Postpone) return [503, '', `retry=${error.message}`];
    console.error(error);
    return [500, describe(error)];
  }
}

function isSigned(headers, body, key) {
  const { 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': signatures = '' } = headers;
  const digest = createHmac('sha256', key).update(`${id}.${timestamp}.`).update(body).digest('base64');
  const expected = Buffer.from(`v1,${digest}`);
  const matches = (signature) => signature.length === expected.length && timingSafeEqual(signature, expected);
  const isRecent = Math.abs(Date.now() / 1000 - timestamp) <= TOLERANCE_SECONDS;
  return isRecent && signatures.split(' ').some((signature) => matches(Buffer.from(signature)));
}

// On SIGTERM, the server stops listening and answers its open requests. Then `cleanUp` is awaited, and the process exits.
export function finishOnSigterm(server, cleanUp = () => {}) {
  const open = new Set();
  let isStopping = false;
  let isExiting = false;

  // An open connection pool or timer would keep the process alive.
  async function exit() {
    isExiting = true;
    try {
      await cleanUp();
      process.exit(0);
    } catch (error) {
      console.error(error);
      process.exit(1);
    }
  }

  function proceed() {
    if (!isStopping || isExiting) return;
    // Otherwise the activator would send its next job on the same connection.
    for (const response of open) if (!response.headersSent) response.setHeader('connection', 'close');
    if (open.size === 0) exit();
  }

  server.prependListener('request', (request, response) => {
    open.add(response);
    response.once('close', () => {
      open.delete(response);
      proceed();
    });
    proceed();
  });
  process.on('SIGTERM', () => {
    isStopping = true;
    server.close();
    proceed();
  });
}

// Serves `requestListener` on this machine. The program's arguments are its URL and the file of its secret.
export async function runReceiver(handle, options) {
  const [, program, url, secretFile] = process.argv;
  if (!secretFile) throw new Error(`usage: node ${program} URL SECRET_FILE`);
  // Feed-mode handlers start often, and do not need this module.
  const { createServer } = await import('node:http');

  const port = Number(new URL(url).port || 80);
  const server = createServer(requestListener(handle, readFileSync(secretFile, 'utf8'), options));
  finishOnSigterm(server);
  server.listen(port, '127.0.0.1', () => console.log(`listening on port ${port}`));
}
