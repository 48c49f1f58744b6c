// The program that runs a Node.js function. It works on Node.js 18 and newer and has no dependencies.
// It is one file, because each further module would add to a function's cold start.
'use strict';
const fs = require('fs');
const net = require('net');
const path = require('path');
const util = require('util');
const vm = require('vm');
const Module = require('module');
const { Writable } = require('stream');
const { pathToFileURL } = require('url');

const env = { ...process.env };
delete process.env._TIDEGATE_MARKER;
const callsMax = Number(env.AWS_LAMBDA_MAX_CONCURRENCY ?? 1);
const isConcurrent = callsMax > 1;
// `tidegate dev` sets this. Its module follows one call at a time.
const showsHints = env.TIDEGATE_HINTS && !isConcurrent && !env._TIDEGATE_DEBUG_PORT && isFile(env.TIDEGATE_HINTS);
const hints = showsHints ? require(env.TIDEGATE_HINTS) : undefined;

function runtimeError(type, message) {
  return Object.assign(new Error(message), { name: `Runtime.${type}` });
}

// The error document of the Runtime API.
function describe(error) {
  try {
    if (!(error instanceof Error || util.types.isNativeError(error))) {
      return { errorType: typeof error, errorMessage: String(error), trace: [] };
    }
    return { errorType: String(error.name), errorMessage: String(error.message), trace: String(error.stack).split('\n') };
  } catch {
    return { errorType: 'handled', errorMessage: 'The error could not be converted to text', trace: [] };
  }
}

// ---- Logging: gives `console` Lambda's formats and levels.

const LEVELS = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL'];
const logsJSON = env.AWS_LAMBDA_LOG_FORMAT === 'JSON';
const lowestLevel = logsJSON ? LEVELS.indexOf((env.AWS_LAMBDA_LOG_LEVEL || '').toUpperCase()) : 0;

// An error with its own properties, such as `code`, which often are the only cause given.
function errorRecord(error, stackName, depth = 0) {
  const { errorType, errorMessage, trace } = describe(error);
  const record = { errorType, errorMessage };
  for (const name of error instanceof Error ? [...Object.keys(error), 'cause'] : []) {
    try {
      const value = error[name];
      const isNested = value instanceof Error && depth < 3;
      record[name] ??= isNested ? errorRecord(value, stackName, depth + 1) : JSON.parse(JSON.stringify(value));
    } catch {
      // The value is undefined, circular or otherwise not JSON.
    }
  }
  return { ...record, [stackName]: trace };
}

function formatJSON(timestamp, level, values) {
  const requestId = currentCall()?.id;
  const record = { timestamp, level, requestId, message: values.length === 1 ? values[0] : util.format(...values) };
  const error = values.find((value) => value instanceof Error);
  if (error) {
    const details = errorRecord(error, 'stackTrace');
    if (values.length === 1) record.message = details;
    else Object.assign(record, { ...details, ...record });
  }
  try {
    return JSON.stringify(record, (_, value) => (value instanceof Error ? errorRecord(value, 'stackTrace') : value));
  } catch {
    return JSON.stringify({ ...record, message: util.format(...values) });
  }
}

function log(level, values) {
  if (hints) values.forEach(hints.record);
  if (LEVELS.indexOf(level) < lowestLevel) return;
  const time = new Date().toISOString();
  const line = logsJSON
    ? formatJSON(time, level, values)
    : `${time}\t${currentCall()?.id}\t${level}\t${util.format(...values).replace(/\n/g, '\r')}`;
  if (env._TIDEGATE_MARKER) writeLog(line + '\n');
  else process.stdout.write(line + '\n');
}

function logError(title, error) {
  log('ERROR', logsJSON ? [title, error] : [`${title} \t${JSON.stringify(errorRecord(error, 'stack'))}`]);
}

for (const level of LEVELS) console[level.toLowerCase()] = (...values) => log(level, values);
console.log = console.info;

// ---- The loader: finds the handler as Lambda does.

function isFile(file) {
  try {
    return fs.statSync(file).isFile();
  } catch {
    return false;
  }
}

const taskRoot = fs.realpathSync(env.LAMBDA_TASK_ROOT);
const searchFolders = (env.NODE_PATH ?? '').split(':').filter((folder) => path.basename(folder) === 'node_modules');

// The folder of the nearest package.json, if that declares ES modules.
function modulePackage(folder) {
  if (path.basename(folder) === 'node_modules') return undefined;
  const file = path.join(folder, 'package.json');
  if (!isFile(file)) return folder === path.dirname(folder) ? undefined : modulePackage(path.dirname(folder));
  try {
    return JSON.parse(fs.readFileSync(file, 'utf8')).type === 'module' ? folder : undefined;
  } catch {
    return undefined;
  }
}

// A package.json above the code does not exist at AWS, so it must not turn CommonJS files into ES modules.
const outerPackage = modulePackage(path.dirname(taskRoot));

function isMislabelled(file) {
  if (!outerPackage || !file.endsWith('.js') || modulePackage(path.dirname(file)) !== outerPackage) return false;
  try {
    return Boolean(vm.compileFunction(fs.readFileSync(file, 'utf8')));
  } catch {
    return false;
  }
}

// Node.js ignores NODE_PATH for `import`, but Lambda finds the packages of layers there too. The hook costs a thread, so it is
// registered only when it is needed. It needs Node.js 18.19 or newer.
const importParents = searchFolders.filter(fs.existsSync).map((folder) => pathToFileURL(path.join(folder, '..', 'index.js')).href);
let needsImportHook = importParents.length > 0 || Boolean(outerPackage || env._TIDEGATE_LAYERS);

function registerImportHook() {
  if (!needsImportHook) return;
  needsImportHook = false;
  const hook = `import fs from 'node:fs'; import path from 'node:path'; import url from 'node:url'; import vm from 'node:vm';
  const outerPackage = ${JSON.stringify(outerPackage)}, layers = ${JSON.stringify(layers)};
  ${isFile} ${modulePackage} ${isMislabelled} ${inLayers}
  export async function resolve(name, context, next) {
    const importer = context.parentURL;
    let failure;
    for (const parentURL of [importer, ...(/^[./]|:/.test(name) ? [] : ${JSON.stringify(importParents)})]) {
      try {
        const found = await next(inLayers(name), { ...context, parentURL });
        return found.url.startsWith('file:') && isMislabelled(url.fileURLToPath(found.url)) ? { ...found, format: 'commonjs' } : found;
      } catch (error) {
        failure ??= error;
        if (error.code !== 'ERR_MODULE_NOT_FOUND') break;
      }
    }
    throw failure;
  }`;
  Module.register?.(`data:text/javascript,${encodeURIComponent(hook)}`);
}

// Set if the layers could not be shown in /opt.
const layers = env._TIDEGATE_LAYERS;

function inLayers(name) {
  if (!layers || !name.startsWith('/opt/')) return name;
  const first = path.join(layers, name.split('/')[2]);
  return fs.existsSync(first) || isFile(`${first}.js`) ? layers + name.slice('/opt'.length) : name;
}

function adaptRequire() {
  const [compile, load, resolve] = [Module.prototype._compile, Module._extensions['.js'], Module._resolveFilename];
  if (needsImportHook) {
    Module.prototype._compile = function (source, ...rest) {
      if (needsImportHook && /\bimport\s*\(/.test(source)) registerImportHook();
      return compile.call(this, source, ...rest);
    };
  }
  if (outerPackage) {
    Module._extensions['.js'] = (module, file) =>
      isMislabelled(file) ? module._compile(fs.readFileSync(file, 'utf8'), file) : load(module, file);
  }
  if (layers) Module._resolveFilename = (name, ...rest) => resolve.call(Module, inLayers(name), ...rest);
}

function warnAboutOuterModules() {
  const outer = Module._nodeModulePaths(path.dirname(taskRoot)).filter((folder) => !searchFolders.includes(folder));
  const file = Object.keys(require.cache).find((file) => outer.some((folder) => file.startsWith(`${folder}/`)));
  if (file) log('WARN', [`${file} is above the function's folder, so it will be missing when the function is deployed`]);
}

async function loadModule(folder, name) {
  adaptRequire();
  const base = path.resolve(taskRoot, folder, name);
  const requireFromTask = Module.createRequire(path.join(taskRoot, 'index.js'));
  // As at AWS, the handler `.name` is in the folder's main module.
  if (!name) return requireFromTask(`${base}/`);
  const file = ['', '.js', '.mjs', '.cjs'].map((extension) => base + extension).find(isFile);
  if (!file) return requireFromTask(requireFromTask.resolve(name, { paths: [taskRoot, path.dirname(base)] }));
  const isModule = file.endsWith('.mjs') || (file.endsWith('.js') && modulePackage(path.dirname(file)) && !isMislabelled(file));
  if (isModule) registerImportHook();
  return isModule ? import(pathToFileURL(file).href) : requireFromTask(file);
}

async function loadHandler(text) {
  if (text.includes('..')) throw runtimeError('MalformedHandlerName', `'${text}' is not a valid handler name: it contains '..'`);
  const match = /^([^.]*)\.(.+)$/.exec(path.basename(text));
  if (!match) throw runtimeError('MalformedHandlerName', 'Bad handler');
  let loaded;
  try {
    loaded = await loadModule(path.dirname(text), match[1]);
  } catch (error) {
    const isMissing = error?.code === 'MODULE_NOT_FOUND' || error?.code === 'ERR_MODULE_NOT_FOUND';
    if (!isMissing && !(error instanceof SyntaxError)) throw error;
    const wrapped = runtimeError(isMissing ? 'ImportModuleError' : 'UserCodeSyntaxError', String(error));
    wrapped.stack = `${wrapped.name}: ${error.stack}`;
    throw wrapped;
  }
  warnAboutOuterModules();
  const handler = match[2].split('.').reduce((value, key) => value?.[key], loaded);
  if (handler === undefined || handler === null) throw runtimeError('HandlerNotFound', `${text} is undefined or not exported`);
  if (typeof handler !== 'function') throw runtimeError('HandlerNotFound', `${text} is not a function`);
  return handler;
}

// ---- Invocations: calls the handler, and detects each of the ways in which it can finish.

// Lambda's runtimes before Node.js 24 ignore what a handler returns unless it is a promise.
const usesReturnValue = isConcurrent || Number(/nodejs(\d+)/.exec(env.AWS_EXECUTION_ENV)?.[1]) >= 24;
let isExiting = false;

// One call. A subclass for each transport implements `respond`, which sets `isDone`.
class Invocation {
  constructor(id, deadline, arn, traceId, clientContext, tenantId) {
    this.id = id;
    this.deadline = Number(deadline);
    this.arn = arn;
    this.traceId = traceId;
    this.clientContext = clientContext;
    this.tenantId = tenantId || undefined;
    this.isDone = false;
    // What to do if the event loop runs empty before the call has ended.
    this.whenIdle = () => this.succeed(null);
  }

  succeed(result) {
    if (this.isDone) return;
    let body;
    try {
      body = JSON.stringify(result) ?? 'null';
    } catch (error) {
      return this.fail(new Error(`Unable to stringify response body: ${error?.message}`));
    }
    hints?.end(result);
    this.respond('response', body);
  }

  fail(error) {
    if (this.isDone) return;
    if (!isExiting) logError('Invoke Error', error);
    hints?.end(undefined, error);
    const details = describe(error);
    if (this.stream?.hasBegun) this.finish(() => this.stream.close(errorTrailers(details)));
    else this.respond('error', JSON.stringify(details));
  }
}

function makeContext(invocation) {
  const { deadline, clientContext } = invocation;
  return {
    callbackWaitsForEmptyEventLoop: true,
    functionName: env.AWS_LAMBDA_FUNCTION_NAME,
    functionVersion: env.AWS_LAMBDA_FUNCTION_VERSION,
    memoryLimitInMB: env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
    logGroupName: env.AWS_LAMBDA_LOG_GROUP_NAME,
    logStreamName: env.AWS_LAMBDA_LOG_STREAM_NAME,
    clientContext: clientContext ? JSON.parse(clientContext) : undefined,
    identity: undefined,
    invokedFunctionArn: invocation.arn,
    awsRequestId: invocation.id,
    tenantId: invocation.tenantId,
    xRayTraceId: isConcurrent ? invocation.traceId : undefined,
    getRemainingTimeInMillis: () => deadline - Date.now(),
    succeed: (result) => invocation.succeed(result),
    fail: (error) => invocation.fail(error ?? 'handled'),
    done: (error, result) => (error === undefined || error === null ? invocation.succeed(result) : invocation.fail(error)),
  };
}

function callStreaming(handler, event, context, invocation) {
  const stream = (invocation.stream = new ResponseStream(invocation));
  invocation.released = new Promise((resolve) => (invocation.release = resolve));
  const settled = () => {
    invocation.release?.();
    invocation.release = undefined;
  };
  const failed = (error) => {
    settled();
    if (invocation.isDone || stream.writableEnded) logError('Invoke Error', error);
    else invocation.fail(error);
  };
  invocation.whenIdle = () => {
    if (invocation.release) failed(neverSettled());
    else if (stream.writableEnded || stream.destroyed) invocation.fail('The stream was destroyed');
    else stream.end();
  };
  new Promise((resolve) => resolve(handler(event, stream, context))).then(settled, failed);
}

function neverSettled() {
  return runtimeError('NodeJsExit', 'The handler returned a Promise that was never settled, and the event loop has no more work');
}

function callBuffered(handler, event, context, invocation) {
  hints?.begin(invocation.deadline, event);
  let hasCalledBack = false;
  const callback = (error, result) => {
    if (hasCalledBack) return;
    hasCalledBack = true;
    const waits = context.callbackWaitsForEmptyEventLoop && !isConcurrent;
    if ((error !== undefined && error !== null) || !waits) return context.done(error, result);
    invocation.whenIdle = () => invocation.succeed(result);
  };
  const returned = handler(event, context, callback);
  if (typeof returned?.then === 'function') {
    if (!hasCalledBack) invocation.whenIdle = () => invocation.fail(neverSettled());
    returned.then(
      (result) => (hasCalledBack ? invocation.whenIdle() : invocation.succeed(result)),
      (error) => invocation.fail(error),
    );
  } else if (usesReturnValue && handler.length < 3) {
    invocation.succeed(returned);
  }
}

function callHandler(handler, invocation, body) {
  try {
    const call = handler[STREAMING] ? callStreaming : callBuffered;
    call(handler, body === '' ? {} : JSON.parse(body), makeContext(invocation), invocation);
  } catch (error) {
    invocation.fail(error);
  }
}

// ---- A client for the node's Runtime API, whose responses always have a `Content-Length`. It is much cheaper than `http`.

class RuntimeClient {
  constructor() {
    const [host, port] = env.AWS_LAMBDA_RUNTIME_API.split(':');
    this.waiting = [];
    this.chunks = [];
    this.size = 0;
    this.head = undefined;
    this.socket = net.connect({ host, port: Number(port), noDelay: true });
    this.socket.on('data', (chunk) => this.receive(chunk));
    this.socket.on('error', () => process.exit(1));
    this.socket.on('close', () => process.exit(1));
  }

  // Sends a request, or the head of one. The socket keeps the process alive only while a response is pending.
  send(method, target, fields, body = '') {
    this.socket.ref();
    this.socket.write(`${method} /2018-06-01/runtime/${target} HTTP/1.1\r\nHost: runtime\r\n${fields}\r\n${body}`);
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  post(target, body, fields = '') {
    return this.send('POST', target, `${fields}Content-Length: ${Buffer.byteLength(body)}\r\n`, body);
  }

  receive(chunk) {
    this.chunks.push(chunk);
    this.size += chunk.length;
    while (this.size > 0 && (!this.head || this.size >= this.end)) {
      const bytes = this.chunks.length === 1 ? this.chunks[0] : Buffer.concat(this.chunks);
      this.chunks = [bytes];
      if (!this.head) {
        this.start = bytes.indexOf('\r\n\r\n') + 4;
        if (this.start < 4) return;
        this.head = bytes.toString('utf8', 0, this.start);
        this.end = this.start + Number(field(this.head, 'Content-Length'));
        continue;
      }
      const response = { isEvent: this.head.startsWith('200', 9), head: this.head, body: bytes.toString('utf8', this.start, this.end) };
      this.head = undefined;
      this.size -= this.end;
      this.chunks = this.size > 0 ? [bytes.subarray(this.end)] : [];
      if (this.waiting.length === 1) this.socket.unref();
      this.waiting.shift()(response);
    }
  }
}

function field(head, name) {
  const at = head.indexOf(`\n${name}: `);
  return at < 0 ? undefined : head.slice(at + name.length + 3, head.indexOf('\r', at));
}

const EVENT_FIELDS = ['Aws-Request-Id', 'Deadline-Ms', 'Invoked-Function-Arn', 'Trace-Id', 'Client-Context', 'Aws-Tenant-Id'];
const clients = [];
let occupiedClients = 0;

class HTTPInvocation extends Invocation {
  // `resolve` gets the response to the request that delivers the result.
  constructor(client, head, resolve) {
    super(...EVENT_FIELDS.map((name) => field(head, `Lambda-Runtime-${name}`)));
    this.client = client;
    this.resolve = resolve;
    this.stream = undefined;
    // Set while a streaming handler runs, which it may do after the end of its stream. Calling it allows the next call.
    this.release = undefined;
    this.released = undefined;
  }

  finish(send) {
    if (this.isDone) return;
    this.isDone = true;
    this.sent = send();
    const free = () => {
      occupiedClients--;
      this.resolve(this.sent);
    };
    if (this.release) this.released.then(free);
    else free();
  }

  respond(kind, body) {
    const fields = isExiting || this.release ? '' : 'Tidegate-Next: 1\r\n';
    this.finish(() => this.client.post(`invocation/${this.id}/${kind}`, body, fields));
  }
}

// Handles one call after the other on a new connection. When all connections are occupied, it opens more.
async function serveRuntimeAPI(handler) {
  const client = new RuntimeClient();
  clients.push(client);
  let response;
  while (!isExiting) {
    if (!response?.isEvent) {
      response = await client.send('GET', 'invocation/next', '');
      continue;
    }
    if (++occupiedClients === clients.length) {
      const wanted = Math.min(2 * occupiedClients, occupiedClients + 32, callsMax);
      while (clients.length < wanted) serveRuntimeAPI(handler);
    }
    response = await new Promise((resolve) => invoke(handler, new HTTPInvocation(client, response.head, resolve), response.body));
  }
}

// ---- The global `awslambda`, and the stream that a streaming handler writes to.

const STREAMING = Symbol.for('aws.lambda.runtime.handler.streaming');

class ResponseStream extends Writable {
  #invocation;
  #client;
  #contentType = 'application/octet-stream';
  #response;

  constructor(invocation) {
    super();
    this.#invocation = invocation;
    this.#client = invocation.client;
    this.on('error', (error) => invocation.fail(error));
  }

  setContentType(type) {
    if (this.#response) throw runtimeError('InvalidStreamingOperation', 'Cannot set content-type, too late.');
    this.#contentType = String(type).replace(/[^\x20-\x7e]/g, ' ');
  }

  // Lambda accepts any value as a chunk and sends it as JSON.
  write(chunk, ...rest) {
    const isBytes = typeof chunk === 'string' || chunk instanceof Uint8Array;
    return super.write(isBytes ? chunk : JSON.stringify(chunk), ...rest);
  }

  _write(chunk, _encoding, done) {
    if (this.#invocation.isDone) return done();
    this.#begin();
    this.#sendChunk(chunk, done);
  }

  _final(done) {
    if (!this.#invocation.isDone) {
      this.#begin();
      this.#invocation.finish(() => this.close(''));
    }
    done();
  }

  get hasBegun() {
    return this.#response !== undefined;
  }

  close(trailers) {
    this.#client.socket.ref();
    this.#client.socket.write(`0\r\n${trailers}\r\n`);
    return this.#response;
  }

  #begin() {
    if (this.#response) return;
    const mode = 'Lambda-Runtime-Function-Response-Mode: streaming\r\n';
    const fields = `${mode}Transfer-Encoding: chunked\r\nContent-Type: ${this.#contentType}\r\n`;
    this.#response = this.#client.send('POST', `invocation/${this.#invocation.id}/response`, fields);
    this.#client.socket.unref();
    if (this.prelude) this.#sendChunk(this.prelude);
  }

  #sendChunk(chunk, done) {
    if (chunk.length === 0) return done();
    this.#client.socket.cork();
    this.#client.socket.write(`${chunk.length.toString(16)}\r\n`);
    this.#client.socket.write(chunk);
    this.#client.socket.write('\r\n', done);
    this.#client.socket.uncork();
  }
}

// Trailers are limited in size, so the stack is left out. The log has it.
function errorTrailers({ errorType, errorMessage }) {
  const type = errorType.replace(/[^\x21-\x7e]/g, '_').slice(0, 200);
  const body = Buffer.from(JSON.stringify({ errorType: type, errorMessage: errorMessage.slice(0, 1500) })).toString('base64');
  return `Lambda-Runtime-Function-Error-Type: ${type}\r\nLambda-Runtime-Function-Error-Body: ${body}\r\n`;
}

globalThis.awslambda = {
  streamifyResponse: (handler) => Object.assign(handler, { [STREAMING]: 'response' }),
  HttpResponseStream: class {
    static from(stream, metadata) {
      stream.setContentType('application/vnd.awslambda.http-integration-response');
      stream.prelude = Buffer.concat([Buffer.from(JSON.stringify(metadata)), Buffer.alloc(8)]);
      return stream;
    }
  },
};

// ---- The channel: the other end of `EventPipe` and `ChannelDecoder`. ProgramTests checks that the sizes agree.

const [EVENTS, FRAMES, SLOT, HEADER] = [5, 6, 2048, 20];
const [READY, PART, RESULT, ERROR, FATAL_ERROR] = [0, 1, 2, 3, 4];
// These are taken before a handler can replace or instrument them.
const { writeSync } = fs;
const { nextTick, uptime } = process;
const frame = Buffer.alloc(4096);
const PIECE = frame.length - HEADER;
frame.write(env._TIDEGATE_MARKER ?? '', 'hex');
// Output that Node.js had queued would be overtaken by later lines and results.
if (env._TIDEGATE_MARKER) for (const stream of [process.stdout, process.stderr]) stream._handle?.setBlocking?.(true);
let events;
let isPaused = false;

function writeLog(text) {
  let written = writeSync(FRAMES, text);
  while (written < Buffer.byteLength(text)) written += writeSync(FRAMES, Buffer.from(text), written);
}

function writeFrame(kind, length) {
  frame.writeUInt32LE((kind << 16) | length, 16);
  writeSync(FRAMES, frame, 0, HEADER + length);
}

function writeMessage(kind, text) {
  if (text.length * 3 <= PIECE) return writeFrame(kind, frame.write(text, HEADER));
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += PIECE) writeFrame(at + PIECE < bytes.length ? PART : kind, bytes.copy(frame, HEADER, at));
}

class ChannelInvocation extends Invocation {
  number = 0;
  began = uptime();

  respond(kind, body) {
    if (this.isDone) return;
    this.isDone = true;
    frame.writeUInt32LE(this.number, 8);
    frame.writeUInt32LE(Math.min(Math.ceil((uptime() - this.began) * 1e6), 0xffffffff), 12);
    writeMessage(kind === 'response' ? RESULT : isExiting ? FATAL_ERROR : ERROR, body);
    if (isPaused) events.resume();
    isPaused = false;
  }
}

// The next event must stay in the pipe while a call runs. Most short calls end before the event loop would read again.
const settledPromise = Promise.resolve();
const pauseAfterMicrotasks = () => current.isDone || nextTick(pauseIfBusy);

function pauseIfBusy() {
  isPaused = !current.isDone;
  if (isPaused) events.pause();
}

// The fields are decoded apart from the payload, because a substring keeps its whole string in memory.
function startCall(handler, event, length) {
  const payloadStart = event.readUInt32LE(8);
  const fields = event.toString('utf8', 12, payloadStart);
  let at = 0;
  const line = () => fields.slice(at, (at = fields.indexOf('\n', at) + 1) - 1);
  const invocation = new ChannelInvocation(line(), line(), line(), line(), line(), line());
  invocation.number = event.readUInt32LE(4);
  invoke(handler, invocation, event.toString('utf8', payloadStart, length));
  if (!isConcurrent) settledPromise.then(pauseAfterMicrotasks);
}

function serveChannel(handler) {
  const slot = Buffer.alloc(SLOT);
  let [event, filled] = [slot, 0];
  const callback = (count) => {
    filled += count;
    if (filled < event.length) return;
    const length = event.readUInt32LE(0);
    if (length > filled) {
      event = Buffer.allocUnsafe(length);
      slot.copy(event);
      return;
    }
    const whole = event;
    event = slot;
    filled = 0;
    startCall(handler, whole, length);
  };
  const buffer = () => (filled === 0 ? slot : event.subarray(filled));
  events = new net.Socket({ fd: EVENTS, readable: true, writable: false, onread: { buffer, callback } });
  events.on('close', () => process.exit(1));
  writeFrame(READY, 0);
}

// ---- Call state: which call the running code belongs to.

// The latest call, unless calls are concurrent.
let current;
let startedCalls = 0;
// Tracking asynchronous code slows down promises, so only concurrent calls use it.
const storage = isConcurrent ? new (require('async_hooks').AsyncLocalStorage)() : undefined;
const CALL = Symbol('call');
const [REQUEST_ID, TRACE_ID] = [Symbol.for('_AWS_LAMBDA_REQUEST_ID'), Symbol.for('_AWS_LAMBDA_X_RAY_TRACE_ID')];

function currentCall() {
  return storage ? storage.getStore()?.[CALL] : current;
}

// The AWS SDK and Powertools keep their state for each call here.
if (storage) {
  const get = (key) => storage.getStore()?.[key];
  globalThis.awslambda.InvokeStore = {
    get,
    set(key, value) {
      if (!storage.getStore()) throw new Error('InvokeStore can be changed only during a call');
      if (key === REQUEST_ID || key === TRACE_ID) throw new Error(`${String(key)} is read-only`);
      storage.getStore()[key] = value;
    },
    run: (values, work) => storage.run({ [CALL]: currentCall(), ...values }, work),
    getContext: () => storage.getStore(),
    hasContext: () => storage.getStore() !== undefined,
    getRequestId: () => get(REQUEST_ID) ?? '-',
    getXRayTraceId: () => get(TRACE_ID),
    getTenantId: () => get(CALL)?.tenantId,
  };
}

// The C library never frees a value that was assigned to a variable, so a busy process would run out of memory. After this many
// calls, `process.env` inherits the trace id instead. Reading it and starting child processes work as before.
const ASSIGNED_TRACES_MAX = 10000;
const inheritedVariables = {};

function setTraceVariable(traceId) {
  if (startedCalls <= ASSIGNED_TRACES_MAX) {
    process.env._X_AMZN_TRACE_ID = traceId;
    return;
  }
  inheritedVariables._X_AMZN_TRACE_ID = traceId;
  if (process.env._X_AMZN_TRACE_ID === traceId) return;
  delete process.env._X_AMZN_TRACE_ID;
  Object.setPrototypeOf(process.env, inheritedVariables);
}

function invoke(handler, invocation, body) {
  if (storage) {
    const values = { [CALL]: invocation, [REQUEST_ID]: invocation.id, [TRACE_ID]: invocation.traceId };
    return storage.run(values, callHandler, handler, invocation, body);
  }
  current = invocation;
  startedCalls++;
  setTraceVariable(invocation.traceId);
  callHandler(handler, invocation, body);
}

// ---- The start and the end of the process.

let isLoaded = false;

// Reports an error after which the process cannot go on.
async function exitWith(title, error, status) {
  if (isExiting) return;
  isExiting = true;
  try {
    logError(title, error);
  } catch {
    // The handler has closed the channel, so only the exit can end the call.
    process.exit(status);
  }
  hints?.end(undefined, error);
  if (!isLoaded) await new RuntimeClient().post('init/error', JSON.stringify(describe(error)));
  const call = currentCall();
  if (call && !call.isDone) {
    call.fail(error);
    await call.sent;
  }
  // Results may still be on their way.
  for (const { socket } of clients) await new Promise((resolve) => socket.write('', resolve));
  process.exit(status);
}

function openInspector(port) {
  const inspector = require('inspector');
  inspector.open(port, '127.0.0.1');
  if (!inspector.url()) throw runtimeError('DebuggerError', `cannot listen on port ${port}; choose another one with --debug-port`);
  // Node.js would not exit before the debugger has disconnected.
  process.on('exit', () => inspector.close());
  if (env._TIDEGATE_DEBUG_WAIT) inspector.waitForDebugger();
}

async function main() {
  if (env._TIDEGATE_DEBUG_PORT) openInspector(Number(env._TIDEGATE_DEBUG_PORT));
  const handler = await loadHandler(env._HANDLER);
  if (isExiting) return;
  isLoaded = true;
  // With concurrent calls, an empty event loop does not show that one of them is over.
  if (isConcurrent) setInterval(() => {}, 2 ** 30);
  // A stream needs a connection of its own, which the node can stop reading.
  if (env._TIDEGATE_MARKER && !handler[STREAMING]) serveChannel(handler);
  else await serveRuntimeAPI(handler);
}

process.on('uncaughtException', (error) => exitWith('Uncaught Exception', error, 129));
process.on('unhandledRejection', (reason) => {
  const error = runtimeError('UnhandledPromiseRejection', util.format('%s', reason instanceof Error ? String(reason) : reason));
  error.reason = reason;
  if (reason instanceof Error) error.stack = `${error.name}: ${reason.stack}`;
  exitWith('Unhandled Promise Rejection', error, 128);
});
// The immediate keeps the loop alive, so that this event fires again for a later call.
process.on('beforeExit', () => current && (!current.isDone || current.release) && setImmediate(current.whenIdle));
process.on('exit', (status) => {
  const idleStatus = 212;
  if (current?.isDone && !isExiting) log('ERROR', [`The process exits with status ${status} between calls`]);
  if (clients.length === 0) return;
  if (current?.isDone) process.exitCode = idleStatus + (startedCalls % 2);
  else if ((status & 0xfe) === idleStatus) process.exitCode = 1;
});
main().catch((error) => exitWith('Uncaught Exception', error, 129));
