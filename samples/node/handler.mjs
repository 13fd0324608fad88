// A feed-mode handler for the activator (kind = "feed"). It needs no SQL driver.
//
// usage: node handler.mjs [REPLY_TYPE]
//
// It logs each message. With a message type as its argument, it also replies.
// This file works alone. For an application, `ssbroker activator init` writes the protocol into a module of its own.
import { readFile } from 'node:fs/promises';
import { inspect } from 'node:util';

const [replyType] = process.argv.slice(2);

// Only the protocol uses the real stdout. From here on, console.log and process.stdout write to stderr, and so to the
// activator's log. Do not let a child process inherit stdin. An answer's first line break ends any output that lacks its own.
const write = process.stdout.write.bind(process.stdout);
const answer = (object) => new Promise((written) => write(`\n${JSON.stringify(object)}\n`, written));
process.stdout.write = process.stderr.write.bind(process.stderr);

// `throw new Reject('why')` makes the message a dead letter at once.
class Reject extends Error {}

// `throw new Postpone(30)` has the message delivered again after so many seconds, without counting a failure.
class Postpone extends Error {
  constructor(seconds) {
    super(`${Math.max(0, Math.round(seconds * 1000))}ms`);
  }
}

// Does the work and returns the reply, if there is one. After an exception, the message is tried again.
// The message is done when it returns, so await everything that it starts.
//
// A message can arrive more than once, always with the same `conversation` and `sequence`. Use both as an
// idempotency key. `message` also has `attempt`, `type` and the other fields of the feed protocol.
async function handle(text, message) {
  console.log(`handling ${text.slice(0, 100)} (attempt ${message.attempt})`);
  return text.toUpperCase();
}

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

// Returns the text of a body, or undefined if it is binary. A large body arrives as a file.
async function textOf(body) {
  if (body === null) return '';
  if (!body.file || !body.encoding) return body.text;
  // Without `stream`, some versions of Node.js read windows-1252 as ISO-8859-1.
  return new TextDecoder(body.encoding).decode(await readFile(body.file), { stream: true });
}

async function decide(message) {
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

// Each line after the greeting is a message. The activator closes stdin when the handler is to exit.
for await (const line of lines(process.stdin)) {
  const message = JSON.parse(line);
  if (message.hello === undefined) {
    await answer({ id: message.id, ...(await decide(message)) });
  } else if (message.hello !== 1) {
    throw new Error(`feed protocol ${message.hello} is not supported`);
  }
}
// An open connection pool or timer would keep the process alive.
process.stderr.write('', () => process.exit(0));
