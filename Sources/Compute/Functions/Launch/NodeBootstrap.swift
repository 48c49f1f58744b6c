// The program that runs a Node.js function. It works on Node.js 18 and newer and has no dependencies.

enum NodeBootstrap {
  static let fileName: String = "lambda-bootstrap.cjs"

  /// The exit status of a process that ends between two calls. It has the parity of the calls that the process has started, so the node
  /// can tell whether the event that it sent last through the Runtime API was still unread.
  static func idleExitStatus(afterCalls count: Int) -> Int { 212 + count & 1 }

  static let source: String = [prelude, logging, loader, invocation, client, streaming, channel, callState, lifecycle].joined(
    separator: "\n\n")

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
    delete process.env._TIDEGATE_MARKER;
    const callsMax = Number(env.AWS_LAMBDA_MAX_CONCURRENCY ?? 1);
    const isConcurrent = callsMax > 1;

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
      const requestId = currentCall()?.id;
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
        : `${time}\t${currentCall()?.id}\t${level}\t${util.format(...values).replace(/\n/g, '\r')}`;
      if (env._TIDEGATE_MARKER) writeLog(line + '\n');
      else process.stdout.write(line + '\n');
    }

    function logError(title, error) {
      log('ERROR', logsJSON ? [title, error] : [`${title} \t${JSON.stringify(errorRecord(error, 'stack'))}`]);
    }

    for (const level of LEVELS) console[level.toLowerCase()] = (...values) => log(level, values);
    console.log = console.info;
    """#

  /// Calls the handler, and detects each of the ways in which it can finish.
  private static let invocation: String = #"""
    // Lambda's runtimes before Node.js 24 ignore what a handler returns unless it is a promise.
    const usesReturnValue = isConcurrent || Number(/nodejs(\d+)/.exec(env.AWS_EXECUTION_ENV)?.[1]) >= 24;
    let isExiting = false;

    // One call. A subclass for each transport implements `respond`, which sets `isDone`.
    class Invocation {
      constructor(id, deadline, arn, traceId, clientContext) {
        this.id = id;
        this.deadline = Number(deadline);
        this.arn = arn;
        this.traceId = traceId;
        this.clientContext = clientContext;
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
        this.respond('response', body);
      }

      fail(error) {
        if (this.isDone) return;
        if (!isExiting) logError('Invoke Error', error);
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
    """#

  private static let lifecycle: String = #"""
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
      const idleStatus = \#(idleExitStatus(afterCalls: 0));
      if (current?.isDone && !isExiting) log('ERROR', [`The process exits with status ${status} between calls`]);
      if (clients.length === 0) return;
      if (current?.isDone) process.exitCode = idleStatus + (startedCalls % 2);
      else if ((status & 0xfe) === idleStatus) process.exitCode = 1;
    });
    main().catch((error) => exitWith('Uncaught Exception', error, 129));
    """#
}
