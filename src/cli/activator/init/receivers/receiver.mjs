// An HTTP endpoint for the activator (kind = "http"), for local development. It needs no package.
//
// usage: node receiver.mjs URL SECRET_FILE
//
// In a web framework, verify requests with the package `standardwebhooks` instead.
import { createHmac, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';

// Without responses, every success is answered with 204, as `success = [204]` in activator.toml expects.
const SENDS_RESPONSES = true;
const LARGEST_BODY = 1 << 20;
const TOLERANCE_SECONDS = 300;
const port = Number(new URL(process.argv[2]).port || 80);
const key = Buffer.from(readFileSync(process.argv[3], 'utf8').trim().replace('whsec_', ''), 'base64');

// `throw new Reject('why')` makes the message a dead letter at once.
class Reject extends Error {}

// `throw new Postpone(30)` has the message delivered again after so many seconds, without counting a failure.
class Postpone extends Error {
  constructor(seconds) {
    super(`${Math.max(0, Math.round(seconds * 1000))}ms`);
  }
}

// Does the work and returns the response, if there is one. After an exception, the message is tried again.
// The message is done when it returns, so await everything that it starts.
// A message can arrive more than once, always with the same id.
async function handle(id, text) {
  console.log(id, JSON.stringify(text));
  return text.toUpperCase();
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
    parts.push(await finish(step.value));
  }
  return parts.filter((part) => typeof part === 'string').join('') || undefined;
}

function isSigned({ 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': signatures = '' }, body) {
  const digest = createHmac('sha256', key).update(`${id}.${timestamp}.`).update(body).digest('base64');
  const expected = Buffer.from(`v1,${digest}`);
  const matches = (signature) => signature.length === expected.length && timingSafeEqual(signature, expected);
  const isRecent = Math.abs(Date.now() / 1000 - timestamp) <= TOLERANCE_SECONDS;
  return isRecent && signatures.split(' ').some((signature) => matches(Buffer.from(signature)));
}

// Returns the status, the body and the header ssbroker-decision.
async function answer(request) {
  if (!(Number(request.headers['content-length']) <= LARGEST_BODY)) {
    // The activator sees the response only if it can finish its request.
    await finished(request.resume());
    return [413, 'the body is too large', 'dead'];
  }
  const body = await buffer(request);
  // After 401, messages wait until both sides have the same secret.
  if (!isSigned(request.headers, body)) return [401, 'the signature is not valid'];
  // Only a signed request gets a stack trace.
  return run(request, body).catch(answerTo);
}

async function run(request, body) {
  const result = await finish(handle(request.headers['webhook-id'], body.toString()));
  if (result == null || !SENDS_RESPONSES) return [204];
  return [200, typeof result === 'string' || result instanceof Uint8Array ? result : JSON.stringify(result)];
}

function answerTo(error) {
  if (error instanceof Reject) return [422, error.message, 'dead'];
  if (error instanceof Postpone) return [503, '', `retry=${error.message}`];
  console.error(error);
  return [500, describe(error)];
}

// Returns the exception and its stack trace.
function describe(error) {
  const frames = String(error?.stack).split('\n').filter((line) => /^\s+at /.test(line));
  if (error?.cause) frames.push(`Caused by ${error.cause.stack ?? error.cause}`);
  const exception = String(error).slice(0, 1000);
  return frames.length > 0 ? [exception, 'Stack trace:', ...frames].join('\n') : exception;
}

createServer(async (request, response) => {
  const [status, text, decision] = await answer(request).catch(() => [500, 'the request could not be read']);
  if (decision) response.setHeader('ssbroker-decision', decision);
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(text);
}).listen(port, '127.0.0.1', () => console.log(`listening on port ${port}`));
