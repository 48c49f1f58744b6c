// The part of the Node.js bootstrap that is the other end of `EventPipe` and `ChannelDecoder`.

extension NodeBootstrap {
  static let channel: String = #"""
    const [EVENTS, FRAMES, SLOT, HEADER] = [5, 6, \#(EventPipe.slotBytes), \#(ChannelDecoder.headerBytes)];
    const [READY, PART, RESULT, ERROR, FATAL_ERROR] = [0, 1, 2, 3, 4];
    // These are taken before a handler can replace or instrument them.
    const { writeSync } = fs;
    const { nextTick, uptime } = process;
    const frame = Buffer.alloc(\#(ChannelDecoder.frameBytesMax));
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
      const invocation = new ChannelInvocation(line(), line(), line(), line(), line());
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
    """#
}
