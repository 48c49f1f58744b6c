// The program that runs a Node.js function. It works on Node.js 18 and newer and has no dependencies.

enum NodeBootstrap {
  static let fileName: String = "lambda-bootstrap.cjs"

  static let source: String = [prelude, logging, loader, client, streaming, invocationLoop].joined(separator: "\n\n")

  private static let prelude: String = #"""
    'use strict';
    const fs = require('fs');
    const net = require('net');
    const path = require('path');
    const util = require('util');
    const { createRequire } = require('module');
    const { Writable } = require('stream');
    const { pathToFileURL } = require('url');

    const env = { ...process.env };
    let requestId;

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
    """#

  /// Gives `console` Lambda's formats and levels.
  private static let logging: String = #"""
    const LEVELS = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL'];
    const logsJSON = env.AWS_LAMBDA_LOG_FORMAT === 'JSON';
    const lowestLevel = logsJSON ? LEVELS.indexOf((env.AWS_LAMBDA_LOG_LEVEL || '').toUpperCase()) : 0;

    function formatJSON(timestamp, level, values) {
      const record = { timestamp, level, requestId, message: values.length === 1 ? values[0] : util.format(...values) };
      const error = values.find((value) => value instanceof Error);
      if (error) {
        const { errorType, errorMessage, trace } = describe(error);
        if (values.length === 1) record.message = { errorType, errorMessage, stackTrace: trace };
        else Object.assign(record, { errorType, errorMessage, stackTrace: trace });
      }
      try {
        return JSON.stringify(record);
      } catch {
        return JSON.stringify({ ...record, message: util.format(...values) });
      }
    }

    function log(level, values) {
      if (LEVELS.indexOf(level) < lowestLevel) return;
      const time = new Date().toISOString();
      const line = logsJSON
        ? formatJSON(time, level, values)
        : `${time}\t${requestId}\t${level}\t${util.format(...values).replace(/\n/g, '\r')}`;
      process.stdout.write(line + '\n');
    }

    function logError(title, error) {
      const { errorType, errorMessage, trace } = describe(error);
      log('ERROR', logsJSON ? [title, error] : [`${title} \t${JSON.stringify({ errorType, errorMessage, stack: trace })}`]);
    }

    for (const level of LEVELS) console[level.toLowerCase()] = (...values) => log(level, values);
    console.log = console.info;
    """#

  /// Finds the handler as Lambda does.
  private static let loader: String = #"""
    function isFile(file) {
      try {
        return fs.statSync(file).isFile();
      } catch {
        return false;
      }
    }

    function isInModulePackage(folder) {
      if (path.basename(folder) === 'node_modules') return false;
      const file = path.join(folder, 'package.json');
      if (!isFile(file)) return folder !== path.dirname(folder) && isInModulePackage(path.dirname(folder));
      try {
        return JSON.parse(fs.readFileSync(file, 'utf8')).type === 'module';
      } catch {
        return false;
      }
    }

    async function loadModule(folder, name) {
      const base = path.resolve(env.LAMBDA_TASK_ROOT, folder, name);
      const requireFromTask = createRequire(path.join(env.LAMBDA_TASK_ROOT, 'index.js'));
      const file = ['', '.js', '.mjs', '.cjs'].map((extension) => base + extension).find(isFile);
      if (!file) return requireFromTask(requireFromTask.resolve(name, { paths: [env.LAMBDA_TASK_ROOT, path.dirname(base)] }));
      const isModule = file.endsWith('.mjs') || (file.endsWith('.js') && isInModulePackage(path.dirname(file)));
      return isModule ? import(pathToFileURL(file).href) : requireFromTask(file);
    }

    async function loadHandler(text) {
      if (text.includes('..')) throw runtimeError('MalformedHandlerName', `'${text}' is not a valid handler name: it contains '..'`);
      const match = /^([^.]+)\.(.+)$/.exec(path.basename(text));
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
      const handler = match[2].split('.').reduce((value, key) => value?.[key], loaded);
      if (handler === undefined || handler === null) throw runtimeError('HandlerNotFound', `${text} is undefined or not exported`);
      if (typeof handler !== 'function') throw runtimeError('HandlerNotFound', `${text} is not a function`);
      return handler;
    }
    """#

  /// A client for the node's Runtime API, whose responses always have a `Content-Length`. It is much cheaper than `http`.
  private static let client: String = #"""
    class RuntimeClient {
      constructor(address) {
        const [host, port] = address.split(':');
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

    const client = new RuntimeClient(env.AWS_LAMBDA_RUNTIME_API);
    """#

  /// The global `awslambda`, and the stream that a streaming handler writes to.
  private static let streaming: String = #"""
    const STREAMING = Symbol.for('aws.lambda.runtime.handler.streaming');

    class ResponseStream extends Writable {
      #invocation;
      #contentType = 'application/octet-stream';
      #response;

      constructor(invocation) {
        super();
        this.#invocation = invocation;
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

      _write(chunk, encoding, done) {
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
        client.socket.ref();
        client.socket.write(`0\r\n${trailers}\r\n`);
        return this.#response;
      }

      #begin() {
        if (this.#response) return;
        const fields = `Lambda-Runtime-Function-Response-Mode: streaming\r\nTransfer-Encoding: chunked\r\nContent-Type: ${this.#contentType}\r\n`;
        this.#response = client.send('POST', `invocation/${this.#invocation.id}/response`, fields);
        client.socket.unref();
        if (this.prelude) this.#sendChunk(this.prelude);
      }

      #sendChunk(chunk, done) {
        if (chunk.length === 0) return done();
        client.socket.cork();
        client.socket.write(`${chunk.length.toString(16)}\r\n`);
        client.socket.write(chunk);
        client.socket.write('\r\n', done);
        client.socket.uncork();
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
    """#

  private static let invocationLoop: String = #"""
    // Lambda's runtimes before Node.js 24 ignore what a handler returns unless it is a promise.
    const usesReturnValue = Number(/nodejs(\d+)/.exec(env.AWS_EXECUTION_ENV)?.[1]) >= 24;
    let current;
    let isExiting = false;

    // One call. `resolve` gets the response to the request that delivers its result.
    class Invocation {
      constructor(head, resolve) {
        this.id = field(head, 'Lambda-Runtime-Aws-Request-Id');
        this.resolve = resolve;
        this.isDone = false;
        this.stream = undefined;
        // What to do if the event loop runs empty before the call has ended.
        this.whenIdle = () => this.succeed(null);
      }

      finish(send) {
        if (this.isDone) return;
        this.isDone = true;
        this.resolve((this.sent = send()));
      }

      post(kind, body) {
        return client.post(`invocation/${this.id}/${kind}`, body, isExiting ? '' : 'Tidegate-Next: 1\r\n');
      }

      succeed(result) {
        if (this.isDone) return;
        let body;
        try {
          body = JSON.stringify(result) ?? 'null';
        } catch (error) {
          return this.fail(new Error(`Unable to stringify response body: ${error?.message}`));
        }
        this.finish(() => this.post('response', body));
      }

      fail(error) {
        if (this.isDone) return;
        if (!isExiting) logError('Invoke Error', error);
        const details = describe(error);
        this.finish(() => (this.stream?.hasBegun ? this.stream.close(errorTrailers(details)) : this.post('error', JSON.stringify(details))));
      }
    }

    function makeContext(head, invocation) {
      const deadline = Number(field(head, 'Lambda-Runtime-Deadline-Ms'));
      const clientContext = field(head, 'Lambda-Runtime-Client-Context');
      return {
        callbackWaitsForEmptyEventLoop: true,
        functionName: env.AWS_LAMBDA_FUNCTION_NAME,
        functionVersion: env.AWS_LAMBDA_FUNCTION_VERSION,
        memoryLimitInMB: env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
        logGroupName: env.AWS_LAMBDA_LOG_GROUP_NAME,
        logStreamName: env.AWS_LAMBDA_LOG_STREAM_NAME,
        clientContext: clientContext ? JSON.parse(clientContext) : undefined,
        identity: undefined,
        invokedFunctionArn: field(head, 'Lambda-Runtime-Invoked-Function-Arn'),
        awsRequestId: invocation.id,
        getRemainingTimeInMillis: () => deadline - Date.now(),
        succeed: (result) => invocation.succeed(result),
        fail: (error) => invocation.fail(error ?? 'handled'),
        done: (error, result) => (error === undefined || error === null ? invocation.succeed(result) : invocation.fail(error)),
      };
    }

    function callStreaming(handler, event, context, invocation) {
      const stream = (invocation.stream = new ResponseStream(invocation));
      invocation.whenIdle = () => (stream.writableEnded || stream.destroyed ? invocation.fail('The stream was destroyed') : stream.end());
      Promise.resolve(handler(event, stream, context)).catch((error) => invocation.fail(error));
    }

    function callBuffered(handler, event, context, invocation) {
      let hasCalledBack = false;
      const callback = (error, result) => {
        if (hasCalledBack) return;
        hasCalledBack = true;
        if ((error !== undefined && error !== null) || !context.callbackWaitsForEmptyEventLoop) return context.done(error, result);
        invocation.whenIdle = () => invocation.succeed(result);
      };
      const returned = handler(event, context, callback);
      if (typeof returned?.then === 'function') {
        returned.then(
          (result) => (hasCalledBack ? invocation.whenIdle() : invocation.succeed(result)),
          (error) => invocation.fail(error),
        );
      } else if (usesReturnValue && handler.length < 3) {
        invocation.succeed(returned);
      }
    }

    function invoke(handler, { head, body }) {
      return new Promise((resolve) => {
        const invocation = (current = new Invocation(head, resolve));
        requestId = invocation.id;
        process.env._X_AMZN_TRACE_ID = field(head, 'Lambda-Runtime-Trace-Id');
        try {
          const call = handler[STREAMING] ? callStreaming : callBuffered;
          call(handler, body === '' ? {} : JSON.parse(body), makeContext(head, invocation), invocation);
        } catch (error) {
          invocation.fail(error);
        }
      });
    }

    // Reports an error after which the process cannot go on.
    async function exitWith(title, error, status) {
      if (isExiting) return;
      isExiting = true;
      logError(title, error);
      if (requestId === undefined && client.waiting.length === 0) {
        await client.post('init/error', JSON.stringify(describe(error)));
      } else if (current && !current.isDone) {
        current.fail(error);
        await current.sent;
      }
      process.exit(status);
    }

    async function main() {
      const handler = await loadHandler(env._HANDLER);
      let response;
      while (!isExiting) {
        response = await (response?.isEvent ? invoke(handler, response) : client.send('GET', 'invocation/next', ''));
      }
    }

    process.on('uncaughtException', (error) => exitWith('Uncaught Exception', error, 129));
    process.on('unhandledRejection', (reason) => {
      const error = runtimeError('UnhandledPromiseRejection', util.format('%s', reason instanceof Error ? String(reason) : reason));
      if (reason instanceof Error) error.stack = `${error.name}: ${reason.stack}`;
      exitWith('Unhandled Promise Rejection', error, 128);
    });
    // The immediate keeps the loop alive, so that this event fires again for a later call.
    process.on('beforeExit', () => current && !current.isDone && setImmediate(current.whenIdle));
    main().catch((error) => exitWith('Uncaught Exception', error, 129));
    """#
}
