// The program that runs a Node.js function. It works on Node.js 18 and newer and has no dependencies.

enum NodeBootstrap {
  static let fileName: String = "lambda-bootstrap.cjs"

  /// The exit status of a process that ends between two calls. It has the parity of the calls that the process has started, so the node
  /// can tell whether the event that it sent last was still unread.
  static func idleExitStatus(afterCalls count: Int) -> Int { 212 + count & 1 }

  static let source: String = [prelude, logging, loader, client, streaming, invocationLoop].joined(separator: "\n\n")

  private static let prelude: String = #"""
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
      const record = { timestamp, level, requestId, message: values.length === 1 ? values[0] : util.format(...values) };
      const error = values.find((value) => value instanceof Error);
      if (error) {
        const details = errorRecord(error, 'stackTrace');
        if (values.length === 1) record.message = details;
        else Object.assign(record, { ...details, ...record });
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
      log('ERROR', logsJSON ? [title, error] : [`${title} \t${JSON.stringify(errorRecord(error, 'stack'))}`]);
    }

    for (const level of LEVELS) console[level.toLowerCase()] = (...values) => log(level, values);
    console.log = console.info;
    """#

  private static let invocationLoop: String = #"""
    // Lambda's runtimes before Node.js 24 ignore what a handler returns unless it is a promise.
    const usesReturnValue = Number(/nodejs(\d+)/.exec(env.AWS_EXECUTION_ENV)?.[1]) >= 24;
    let current;
    let isExiting = false;
    let startedCalls = 0;

    // One call. `resolve` gets the response to the request that delivers its result.
    class Invocation {
      constructor(head, resolve) {
        this.id = field(head, 'Lambda-Runtime-Aws-Request-Id');
        this.resolve = resolve;
        this.isDone = false;
        this.stream = undefined;
        // Set while a streaming handler runs, which it may do after the end of its stream. Calling it allows the next call.
        this.release = undefined;
        this.released = undefined;
        // What to do if the event loop runs empty before the call has ended.
        this.whenIdle = () => this.succeed(null);
      }

      finish(send) {
        if (this.isDone) return;
        this.isDone = true;
        this.sent = send();
        this.resolve(this.release ? this.released.then(() => this.sent) : this.sent);
      }

      post(kind, body) {
        return client.post(`invocation/${this.id}/${kind}`, body, isExiting || this.release ? '' : 'Tidegate-Next: 1\r\n');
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
        if (this.stream?.hasBegun) this.finish(() => this.stream.close(errorTrailers(details)));
        else this.finish(() => this.post('error', JSON.stringify(details)));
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
      let hasCalledBack = false;
      const callback = (error, result) => {
        if (hasCalledBack) return;
        hasCalledBack = true;
        if ((error !== undefined && error !== null) || !context.callbackWaitsForEmptyEventLoop) return context.done(error, result);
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

    function invoke(handler, { head, body }) {
      return new Promise((resolve) => {
        const invocation = (current = new Invocation(head, resolve));
        requestId = invocation.id;
        startedCalls++;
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
      } else {
        // The last result may still be on its way.
        await new Promise((resolve) => client.socket.write('', resolve));
      }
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
      let response;
      while (!isExiting) {
        response = await (response?.isEvent ? invoke(handler, response) : client.send('GET', 'invocation/next', ''));
      }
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
      const idleStatus = \#(idleExitStatus(afterCalls: 0));
      if (current?.isDone && !isExiting) log('ERROR', [`The process exits with status ${status} between calls`]);
      if (current?.isDone) process.exitCode = idleStatus + (startedCalls % 2);
      else if ((status & 0xfe) === idleStatus) process.exitCode = 1;
    });
    main().catch((error) => exitWith('Uncaught Exception', error, 129));
    """#
}
