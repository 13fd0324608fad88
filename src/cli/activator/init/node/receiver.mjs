// Your HTTP endpoint for the activator, for local development. Its arguments are its URL and the file of its secret.
//
// "Jobs in Node.js" in ssbroker's manual shows the same as a route in Express.
import { Postpone, Reject, isMain, runReceiver } from './ssbroker_runtime.mjs';

export { Postpone, Reject };

// Without responses, every success is answered with 204, as `success = [204]` in activator.toml expects.
const SENDS_RESPONSES = true;

// Does the work. Its result is used only with `ssbroker init --reply`, as the reply.
// After an exception, the message is tried again.
// The message is done when it returns, so await everything that it starts.
// `throw new Reject('why')` makes it a dead letter, and `throw new Postpone(30)` delays it by 30 seconds.
// A message can arrive more than once, always with the same id.
export async function handle(id, text) {
  console.log(id, JSON.stringify(text));
  return text.toUpperCase();
}

if (isMain(import.meta.url)) runReceiver(handle, { sendsResponses: SENDS_RESPONSES });
