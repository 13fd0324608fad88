// The types of ssbroker_runtime.mjs, for TypeScript. They need no other package.

/** Makes the message a dead letter at once. */
export class Reject extends Error {}

/** Has the message delivered again after so many seconds, without counting a failure. */
export class Postpone extends Error {
  constructor(seconds: number);
}

/** A message of the feed protocol. `conversation` and `sequence` are the same in every attempt. */
export interface Message {
  id: number;
  conversation: string;
  sequence: number;
  attempt: number;
  group: string;
  service: string;
  contract: string;
  type: string;
  priority: number;
  enqueued: string | null;
  headers?: Record<string, string>;
  [field: string]: unknown;
}

export interface ReceiverOptions {
  /** Whether the handler's result becomes the response. Otherwise every success is answered with 204. */
  sendsResponses?: boolean;
}

/** Whether the module with this `import.meta.url` was started as the program. */
export function isMain(url: string): boolean;

/** Calls `handle` for each message that the activator writes to stdin. */
export function runFeed(handle: (text: string, message: Message) => unknown): Promise<void>;

/** Returns a route for Express or node:http, which checks each request's signature and calls `handle`. */
export function requestListener(
  handle: (id: string, text: string) => unknown,
  secret: string | Uint8Array,
  options?: ReceiverOptions,
): (request: object, response: object) => Promise<void>;

/** On SIGTERM, this server of node:http answers its open requests. Then `cleanUp` is awaited, and the process exits. */
export function finishOnSigterm(server: { close(): unknown }, cleanUp?: () => unknown): void;

/** Serves `requestListener` on this machine. The program's arguments are its URL and the file of its secret. */
export function runReceiver(handle: (id: string, text: string) => unknown, options?: ReceiverOptions): Promise<void>;
