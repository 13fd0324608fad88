// What peers.py does, with tedious: node tedious.js MODULES CONNECTION WORK plain|batched|each CONNECTIONS SECONDS
'use strict';
const path = require('path');
const { randomUUID } = require('crypto');
const STATEMENTS = require('./statements.json');

const [modules, connection, work, style, connections, seconds] = process.argv.slice(2);
const { Connection, Request } = require(path.resolve(modules, 'tedious'));
const isBatched = style === 'batched';
const callers = Math.max(1, Math.floor({ send: 256, request: 64 }[work] / connections));
const BODY = `0x${'07'.repeat(100)}`;

const sql = (name, values) => STATEMENTS[name].replace(/\$(\w+)/g, (_, key) => ({ body: BODY, ...values })[key]);

function run(client, text) {
  return new Promise((resolve, reject) => {
    const rows = [];
    const request = new Request(text, (error) => (error ? reject(error) : resolve(rows)));
    request.on('row', (columns) => rows.push(columns.map((column) => column.value)));
    client.connection.execSqlBatch(request);
  });
}

async function connect() {
  const to = Object.fromEntries(connection.split(';').map((part) => part.split('=')));
  const [host, port] = to.server.replace(/^tcp:/, '').split(',');
  const client = { group: randomUUID(), connection: new Connection({
    server: host,
    options: { port: +port, database: to.database, encrypt: false },
    authentication: { type: 'default', options: { userName: to['user id'], password: to.password } },
  }) };
  await new Promise((resolve, reject) => client.connection.connect((error) => (error ? reject(error) : resolve())));
  [[client.handle]] = await run(client, `SET NOCOUNT ON; ${sql('begin')}`);
  return client;
}

async function commitAfter(client, statements) {
  const all = [...statements, 'COMMIT;'];
  for (const text of isBatched ? [all.join(' ')] : all) await run(client, text);
}

async function send(client) {
  if (!isBatched) return run(client, sql('send', client)).then(() => 1);
  await commitAfter(client, ['BEGIN TRANSACTION;', ...Array(callers).fill(sql('send', client))]);
  return callers;
}

async function request(client) {
  if (!isBatched) {
    const [[handle]] = await run(client, sql('ask'));
    await run(client, sql('await', { handle }));
    await run(client, sql('end', { handle }));
    return 1;
  }
  await run(client, sql('askMany', { ...client, count: callers }));
  for (let left = callers; left > 0;) {
    const replies = (await run(client, sql('awaitMany', client))).filter(([, body]) => body);
    await commitAfter(client, replies.map(([handle]) => sql('end', { handle })));
    left -= replies.length;
  }
  return callers;
}

async function consume(client) {
  const rows = await run(client, sql(isBatched ? 'receiveMany' : 'receive', { most: work === 'shared-insert' ? 100 : 1000 }));
  const name = { reply: 'send', end: 'end', 'shared-insert': 'insert' }[work];
  await commitAfter(client, name ? rows.map(([handle]) => sql(name, { handle })) : []);
  return rows.length;
}

async function consumeOne(client) {
  const rows = await run(client, (client.deferred ?? '') + sql('receiveNext'));
  client.deferred = rows.length && work === 'deferred' ? sql('insert') : '';
  if (rows.length && ['insert', 'insert-job'].includes(work)) await run(client, sql('insert'));
  if (rows.length && work === 'call-job') await new Promise((resolve) => setTimeout(resolve, 50));
  return rows.length;
}

(async () => {
  const clients = await Promise.all(Array.from({ length: +connections }, connect));
  const [step, begun] = [{ send, request }[work] ?? (style === 'each' ? consumeOne : consume), performance.now()];
  let done = 0;
  await Promise.all(clients.map(async (client) => {
    for (let count = 1; count > 0 && performance.now() - begun < seconds * 1000; done += count) {
      count = await step(client);
    }
  }));
  console.log(done / ((performance.now() - begun) / 1000));
  clients.forEach((client) => client.connection.close());
})().catch((error) => { console.error(error); process.exit(1); });
