// The part of the Node.js bootstrap that knows which call the running code belongs to.

extension NodeBootstrap {
  static let callState: String = #"""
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
        getTenantId: () => undefined,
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
    """#
}
