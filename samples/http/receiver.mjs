// An endpoint for an application of kind "http" that verifies the signature of each request.
//
// usage: WEBHOOK_SECRET=$(cat webhook.secret) node receiver.mjs [PORT]
import { isUtf8 } from "node:buffer";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";

const LARGEST_BODY = 1 << 20;
const webhook = new Webhook(process.env.WEBHOOK_SECRET.trim());

// Handles one message. It can arrive more than once, always with the same webhook-id.
function shout(headers, text) {
  console.log(headers["webhook-id"], text);
  return text.toUpperCase();
}

async function answer(request) {
  // 413 and 415 make an ordered message a dead letter. A job needs the header ssbroker-decision.
  if (!(Number(request.headers["content-length"]) <= LARGEST_BODY)) return [413, "the body is too large"];
  const body = await buffer(request);
  if (request.headers["ssbroker-binary"] || !isUtf8(body)) return [415, "the body is not text"];
  try {
    webhook.verify(body, request.headers, { jsonParse: false });
  } catch {
    // After 401, messages wait until both sides have the same secret.
    return [401, "the signature is not valid"];
  }
  return [200, await shout(request.headers, body.toString())];
}

const server = createServer(async (request, response) => {
  const [status, text] = await answer(request).catch(() => [500, "the message was not handled"]);
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8" }).end(text);
});
server.listen(Number(process.argv[2] ?? 8080), "127.0.0.1", () => {
  console.log(`listening on http://127.0.0.1:${server.address().port}/`);
});
