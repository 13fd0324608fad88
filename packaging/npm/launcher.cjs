#!/usr/bin/env node
// Runs the program for this platform with the launcher's arguments, streams and terminal, and exits as it does.
'use strict';

const { spawn } = require('node:child_process');
const { constants } = require('node:os');
const path = require('node:path');
const manifest = require('./package.json');

const PLATFORM = `${process.platform}-${process.arch}`;
const IS_WINDOWS = process.platform === 'win32';
// The signals of each request: to stop, and to reload. A reload must not hide a stop that arrives with it.
const REQUESTS = [['SIGINT', 'SIGTERM'], ['SIGHUP']];
const RELAYED = REQUESTS.flat();
// Signals within this time are one request. After Ctrl-C, `npm run` repeats the SIGINT, and `pnpm exec` adds a SIGTERM.
const SAME_REQUEST_MS = 250;
const BUILD_ADVICE = 'build it in a clone of its repository with: cargo install --path . --locked';

function fail(message) {
  console.error(`error: ${message}`);
  process.exit(1);
}

function findProgram() {
  const name = `@ssbroker/${PLATFORM}`;
  const file = IS_WINDOWS ? 'ssbroker.exe' : 'ssbroker';
  if (manifest.name === name) return path.join(__dirname, file);

  if (!manifest.optionalDependencies?.[name]) {
    fail(`the package ${manifest.name} has no program for ${PLATFORM}; install the file for that platform, or ${BUILD_ADVICE}`);
  }
  try {
    return require.resolve(`${name}/${file}`);
  } catch {
    return fail(
      `the optional dependency ${name} is not installed; install the file ssbroker-${PLATFORM}-${manifest.version}.tgz. ` +
        `On a Linux without glibc, such as Alpine, use ssbroker's static tarball`,
    );
  }
}

// Starts an idle shell in our process group. The returned function ends it, and reports whether one of `signals` had killed it.
function startWitness(signals) {
  const others = RELAYED.filter((other) => !signals.includes(other)).map((other) => constants.signals[other]);
  const shell = spawn('/bin/sh', ['-c', `trap '' ${others.join(' ')}; read line`], { stdio: ['pipe', 'ignore', 'ignore'] });
  const wasKilled = new Promise((resolve) => {
    shell.on('exit', (_code, killedBy) => resolve(signals.includes(killedBy)));
    shell.on('error', () => resolve(false));
  });

  return () => {
    shell.stdin?.destroy();
    return wasKilled;
  };
}

// Passes a request on, unless the program has received it too: a second one makes the activator kill its handlers.
// Node.js cannot tell whether a signal went to the whole group, as Ctrl-C does, so a witness in that group shows it.
function relay(signals, program) {
  let endWitness;
  let isPending = false;

  async function decide(signal) {
    const wentToGroup = endWitness();
    endWitness = startWitness(signals);
    isPending = false;
    if (!(await wentToGroup)) program.kill(signal);
  }

  for (const signal of signals) {
    process.on(signal, () => {
      if (!isPending) setTimeout(decide, SAME_REQUEST_MS, signal);
      isPending = true;
    });
  }
  endWitness = startWitness(signals);
}

function exitLike(code, signal) {
  if (signal) {
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  }
  process.exit(code ?? 128 + constants.signals[signal]);
}

const file = findProgram();

// The launcher must outlive the program. On Windows that is all, because the console signals each of its processes.
for (const signal of IS_WINDOWS ? ['SIGINT', 'SIGBREAK', 'SIGHUP'] : RELAYED) process.on(signal, () => {});

const program = spawn(file, process.argv.slice(2), { stdio: 'inherit' });
program.on('error', (error) => fail(`cannot run ${file} on this system (${error.code}); ${BUILD_ADVICE}`));
program.on('exit', exitLike);
if (!IS_WINDOWS) REQUESTS.forEach((signals) => relay(signals, program));
