// Says why a call of a Node.js function failed under `tidegate dev`, also if the code catches the error or never returns.
const fs = require('fs');
const net = require('net');
const path = require('path');

const ENTRIES_MAX = 200;
// A larger file is a bundle, most of whose variables belong to packages.
const SOURCE_BYTES_MAX = 100000;
// Shortly before the gateway times out.
const CALL_MILLISECONDS = 25000;
const root = fs.realpathSync(process.env.LAMBDA_TASK_ROOT);
const shown = new Set();
const maps = new Map();
// Those of the current call.
let errors = [];
let stageInPath;
let timer;
let session;
// Calls get slower with each further session of the debugger.
let sessionsLeft = 200;

/** @type {(text: string) => void} */
function hint(text) {
  if (shown.size >= ENTRIES_MAX) shown.clear();
  if (!shown.has(text)) process.stderr.write(`hint: ${text.replace(/:\/\/[^/\s]*@/g, '://***@').replace(/\s+/g, ' ')}\n`);
  shown.add(text);
}

/** @type {(subject: string) => string | undefined} */
function advice(subject) {
  for (const [, pattern, step] of fs.readFileSync(`${__dirname}/advice.txt`, 'utf8').matchAll(/^(.+)\n {2}(.+)$/gm)) {
    const match = new RegExp(pattern).exec(subject + (process.env.TIDEGATE_AWS_REDIRECT ? '' : ' | at AWS'));
    if (match) return step.replaceAll('$1', () => match[1]);
  }
}

/** @type {(file: string) => boolean} */
const isOwn = (file) => !file.includes('/node_modules/') && !file.startsWith(__dirname) && file !== require.main.filename;

/** @type {(file: string) => string[]} */
function lines(file) {
  const status = fs.statSync(file, { throwIfNoEntry: false });
  return status?.isFile() && status.size < SOURCE_BYTES_MAX ? fs.readFileSync(file, 'utf8').split('\n') : [];
}

/** The source map of a bundle, with absolute paths. @type {(file: string) => import('module').SourceMap | undefined} */
function sourceMap(file) {
  if (!maps.has(file) && fs.existsSync(`${file}.map`)) {
    safely(() => {
      const { mappings, names, sources } = JSON.parse(fs.readFileSync(`${file}.map`, 'utf8'));
      const files = sources.map((source) => path.resolve(path.dirname(file), source));
      if (files.some(fs.existsSync)) maps.set(file, new (require('module').SourceMap)({ mappings, names, sources: files }));
    });
  }
  return maps.get(file);
}

/** @type {(file: string) => string} */
function shortPath(file) {
  const short = path.relative(file.startsWith(`${root}/`) ? root : process.env.TIDEGATE_PROJECT, file);
  // A layer runs from a temporary copy.
  return short.replace(/^\.\.\/.*?\/functions\/work\/[^/]+\/\d+\//, '/opt/');
}

/** @type {(error: Error) => {file: string, line: number} | undefined} */
function ownFrame(error) {
  const frames = [...String(error.stack).slice(-5000).matchAll(/(?:\(|at |async |file:\/\/|SyntaxError: )(\/[^:\n]+):(\d+):?(\d*)/g)];
  return frames.filter(([, file]) => isOwn(file)).map(([, file, line, column]) => {
    const entry = sourceMap(file)?.findEntry(line - 1, Math.max(column - 1, 0));
    return entry?.originalSource ? { file: entry.originalSource, line: entry.originalLine + 1 } : { file, line: Number(line) };
  }).find(({ file }) => isOwn(file));
}

/** The step for a missing package of a zip file or the nearest manifest. @type {(text: string, file: string) => string | undefined} */
function importStep(text, file) {
  const name = /Cannot find (?:module|package) '((?:@[^/']+\/)?\w[^/']*)/.exec(text)?.[1];
  const folders = (name && require('module').createRequire(file).resolve.paths(name)) || [];
  const manifest = folders.map((each) => path.join(each, '../package.json')).find(fs.existsSync);
  if (!name || folders.some((each) => fs.existsSync(`${each}/${name}`))) return undefined;
  const isSDK = /^@?aws-sdk(\/|$)/.test(name);
  const { TIDEGATE_ZIP: zip, _HANDLER: handler } = process.env;
  if (zip && !handler.split(/[./]/).includes(name)) {
    const step = `pack ${name} into ${zip} or a layer, because a zip file's package.json is not installed`;
    return isSDK ? `if a warning above says that it could not be installed, correct that and start again; otherwise ${step}` : step;
  }
  const { dependencies, devDependencies } = manifest ? require(manifest) : {};
  if (name === 'aws-sdk' && !dependencies?.[name] && Number(/nodejs(\d+)/.exec(process.env.AWS_EXECUTION_ENV)?.[1]) >= 18) {
    return 'Lambda has only @aws-sdk/* since nodejs18.x; add aws-sdk to the dependencies in package.json, or use the runtime nodejs16.x';
  }
  if (dependencies?.[name]) {
    return `${shortPath(manifest)} lists it; if its installation failed above, correct that and start again, or else run \`npm install\``;
  }
  // Lambda has the SDK, so that belongs in devDependencies.
  if (isSDK) return undefined;
  return devDependencies?.[name] && `move ${name} from devDependencies to dependencies in ${shortPath(manifest)}`;
}

/** The step for a handler whose own file is absent. @type {(text: string) => string | undefined} */
function handlerStep(text) {
  const [name, ...members] = path.basename(process.env._HANDLER).split('.');
  if (!text.includes(`Cannot find module '${name}'`)) return undefined;
  const wanted = path.join(path.dirname(process.env._HANDLER), name);
  if (fs.existsSync(path.join(root, `${wanted}.py`))) return `${wanted}.py is Python, but the runtime is Node.js; set a Python runtime`;
  const files = [];
  const folders = ['.'];
  for (const folder of folders) {
    for (const entry of fs.readdirSync(path.join(root, folder), { withFileTypes: true })) {
      const file = path.join(folder, entry.name);
      if (/^(\.|node_modules$)/.test(entry.name)) continue;
      if (entry.isDirectory() && folders.length < ENTRIES_MAX) folders.push(file);
      else if (/^[^.]+\.[cm]?js$/.test(entry.name)) files.push(file);
    }
  }
  const stem = (file) => file.replace(/\.\w+$/, '');
  if (files.some((file) => stem(file) === wanted)) return undefined;
  const isExport = (line) => line.includes('export') && line.split(/\W/).includes(members[0]);
  const found = files.length === 1 ? files : files.slice(0, ENTRIES_MAX).filter((file) => lines(path.join(root, file)).some(isExport));
  if (found.length !== 1) return undefined;
  const handler = [stem(found[0]), ...members].join('.');
  return `the function has no ${wanted}.js; add or build it, or if you meant ${found[0]}, set the handler to ${handler}`;
}

/** @type {(error: Error) => void} */
function explain(error) {
  const frame = ownFrame(error);
  const messages = [error, error.cause, error.errors?.[0]].filter((each) => each?.message).map((each) => each.message.split('\n')[0]);
  const text = `${error.name}: ${messages.join(': ').slice(0, 300)}`;
  const code = (frame && lines(frame.file)[frame.line - 1]?.trim().slice(0, 160)) || '';
  const step = importStep(text, frame?.file ?? path.join(root, process.env._HANDLER))
    ?? (frame ? undefined : handlerStep(text))
    ?? advice(`${text}${error.$metadata ? ' when calling the service' : ''} | ${code}`);
  const isOrigin = (value) => value === error.input || [error.hostname ?? error.address].some((host) => host && value.includes(host));
  const names = Object.keys(process.env).filter((name) => !/^(_|AWS_|TIDEGATE_)/.test(name) && isOrigin(process.env[name]));
  const origin = names.length ? `, which you can change with ${names.map((name) => `--env ${name}=...`).join(' ')}` : '';
  const place = frame ? `${shortPath(frame.file)}:${frame.line}: ` : '';
  hint(`${place}${text}; ${step ?? `check the values that reach ${code ? `\`${code}\`` : 'that call'}, with --debug`}${origin}`);
}

function explainVariables() {
  const main = path.join(root, process.env._HANDLER.replace(/\.[^/]*$/, ''));
  const files = new Set([`${main}.js`, `${main}.mjs`, ...Object.keys(require.cache), ...errors.map((error) => ownFrame(error)?.file)]);
  const isUnset = (name) => /^(<[\w -]+>)?$/.test(process.env[name] ?? '') || process.env.TIDEGATE_PLACEHOLDERS?.split(' ').includes(name);
  const found = new Map();
  const sources = [...files].filter((each) => each && isOwn(each)).flatMap((each) => sourceMap(each)?.payload.sources ?? each);
  for (const file of sources.filter(isOwn).slice(0, ENTRIES_MAX)) {
    for (const [index, line] of lines(file).entries()) {
      for (const [, name] of line.matchAll(/process\.env\.(\w+)\b(?!\s*(\|\||\?|[=!]))/g)) {
        if (isUnset(name)) found.set(name, `${name} (${shortPath(file)}:${index + 1})`);
      }
    }
  }
  const names = [...found.values()].slice(0, 12).join(', ');
  if (names) hint(`the code reads variables without a real value: ${names}; if it needs one, pass --env NAME=...`);
}

/** @type {(value: unknown) => void} */
function record(value) {
  if (value instanceof Error && !errors.includes(value)) errors = [...errors.slice(-1), value];
}

// Only the debugger sees an error that is caught and dropped. It slows the code, so it runs only from one failure to the next.
function watchCaughtErrors() {
  session = new (require('inspector').Session)();
  sessionsLeft -= 1;
  session.connect();
  session.on('Debugger.paused', ({ params: { data } }) => {
    if (data?.subtype !== 'error') return;
    const [name, ...message] = data.description.split(': ');
    errors = [Object.assign(new Error(message.join(': ')), { name, stack: data.description })];
  });
  session.post('Debugger.enable');
  session.post('Debugger.setPauseOnExceptions', { state: 'all' });
}

/** @type {(result: any, error: unknown) => void} */
function report(result, error) {
  record(error);
  const status = Number(result?.statusCode);
  if (!error && !(status >= 400)) return errors.filter((each) => each.syscall === 'connect' || each.hostname).forEach(explain);
  const wasWatching = Boolean(session);
  session?.disconnect();
  session = undefined;
  errors.forEach(explain);
  if (status === 404 && stageInPath) {
    const step = 'code that routes by path needs that prefix or the stage $default';
    hint(`the function itself returned 404; its path begins with the stage /${stageInPath}, so ${step}`);
  }
  if (status >= 500 && errors.length === 0) {
    const search = sessionsLeft > 0 ? 'call it again to see errors that it catches' : 'find the reason with --debug';
    const step = wasWatching ? 'nothing was thrown, so check the condition that returns it' : search;
    hint(`the function itself returned ${`${status} ${result.body ?? ''}`.slice(0, 160).trim()}; ${step}`);
    if (!wasWatching && sessionsLeft > 0) watchCaughtErrors();
  }
  if (errors.length > 0 || status >= 500 || status === 401 || status === 403) explainVariables();
}

// A process that times out is killed, so it must report before that.
function reportWait() {
  const own = process.env.AWS_LAMBDA_RUNTIME_API;
  const sockets = process._getActiveHandles().filter((each) => each instanceof net.Socket && (each.connecting || each.remotePort));
  const peers = sockets.map((each) => [each._host ?? each.remoteAddress ?? 'a server', each.remotePort].filter(Boolean).join(':'));
  const open = [...new Set(peers)].filter((peer) => peer !== own).join(', ');
  errors.forEach(explain);
  if (open) hint(`still waiting for ${open}; check that it responds, and close connections before calling the handler's callback`);
}

/** @type {(action: () => void) => void} */
function safely(action) {
  try {
    action();
  } catch {
    // An error's properties can be anything, and a hint must never change the call's result.
  }
}

const { destroy } = net.Socket.prototype;
net.Socket.prototype.destroy = function (error, ...rest) {
  if (this.connecting || error?.syscall === 'connect') record(error);
  return destroy.call(this, error, ...rest);
};

module.exports = {
  record,
  /** @type {(deadline: number, event: any) => void} */
  begin(deadline, event) {
    const stage = typeof event?.rawPath === 'string' && event.rawPath.split('/')[1];
    stageInPath = stage === event?.requestContext?.stage ? stage : undefined;
    timer = setTimeout(safely, Math.max(1, Math.min((deadline - Date.now()) * 0.8, CALL_MILLISECONDS)), reportWait).unref();
  },
  /** @type {(result: unknown, error?: unknown) => void} */
  end(result, error) {
    clearTimeout(timer);
    safely(() => report(result, error));
    errors = [];
  },
};
