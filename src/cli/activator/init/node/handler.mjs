// Your handler. The activator starts this program and passes it one message at a time.
//
// "Jobs in Node.js" in ssbroker's manual shows how to add jobs, use the database, debug and test.
import { Postpone, Reject, isMain, runFeed } from './ssbroker_runtime.mjs';

export { Postpone, Reject };

// Does the work. Its result is used only with `ssbroker init --reply`, as the reply.
// After an exception, the message is tried again.
// The message is done when it returns, so await everything that it starts.
// `throw new Reject('why')` makes it a dead letter, and `throw new Postpone(30)` delays it by 30 seconds.
//
// A message can arrive more than once, always with the same `conversation` and `sequence`. Use both as an
// idempotency key. `message` also has `attempt`, `type` and the other fields of the feed protocol.
export async function handle(text, message) {
  console.log(`handling ${text.slice(0, 100)} (attempt ${message.attempt})`);
  return text.toUpperCase();
}

if (isMain(import.meta.url)) runFeed(handle);
