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

    // Node.js ignores NODE_PATH for `import`, but Lambda finds the packages of layers there too. The hook costs a thread, so it is
    // registered only if a layer has packages. It needs Node.js 18.19 or newer.
    function resolveImportsInLayers() {
      const isPackages = (folder) => path.basename(folder) === 'node_modules' && fs.existsSync(folder);
      const folders = (env.NODE_PATH ?? '').split(':').filter(isPackages);
      const parents = folders.map((folder) => pathToFileURL(path.join(folder, '..', 'index.js')).href);
      const hook = `export async function resolve(name, context, next) {
        const importer = context.parentURL;
        let failure;
        for (const parentURL of [importer, ...(/^[./]|:/.test(name) ? [] : ${JSON.stringify(parents)})]) {
          try {
            return await next(name, { ...context, parentURL });
          } catch (error) {
            failure ??= error;
            if (error.code !== 'ERR_MODULE_NOT_FOUND') break;
          }
        }
        throw failure;
      }`;
      if (parents.length > 0) require('node:module').register?.(`data:text/javascript,${encodeURIComponent(hook)}`);
    }

    async function loadModule(folder, name) {
      const base = path.resolve(env.LAMBDA_TASK_ROOT, folder, name);
      const requireFromTask = createRequire(path.join(env.LAMBDA_TASK_ROOT, 'index.js'));
      const file = ['', '.js', '.mjs', '.cjs'].map((extension) => base + extension).find(isFile);
      if (!file) return requireFromTask(requireFromTask.resolve(name, { paths: [env.LAMBDA_TASK_ROOT, path.dirname(base)] }));
      const isModule = file.endsWith('.mjs') || (file.endsWith('.js') && isInModulePackage(path.dirname(file)));
      if (isModule) resolveImportsInLayers();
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
