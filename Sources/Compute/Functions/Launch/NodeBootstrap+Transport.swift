// The parts of the Node.js bootstrap that write to the Runtime API: the HTTP client and the response stream.

extension NodeBootstrap {
  /// A client for the node's Runtime API, whose responses always have a `Content-Length`. It is much cheaper than `http`.
  static let client: String = #"""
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

    const EVENT_FIELDS = ['Aws-Request-Id', 'Deadline-Ms', 'Invoked-Function-Arn', 'Trace-Id', 'Client-Context'];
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
    """#

  /// The global `awslambda`, and the stream that a streaming handler writes to.
  static let streaming: String = #"""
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
    """#
}
