// Evaluates a serverless.ts or serverless.js. Arguments: the file, the output folder, esbuild, and the options that the file may read.
// It writes service.json and report.json. Modules are compiled one by one, because handlers' paths are often derived from `__dirname`.
'use strict';
const { spawnSync } = require('child_process');
const fs = require('fs');
const Module = require('module');
const path = require('path');
const { pathToFileURL } = require('url');
const util = require('util');
const vm = require('vm');

const [entry, output, esbuild] = process.argv.splice(2, 3, 'package');
const TYPESCRIPT = ['.ts', '.tsx', '.mts', '.cts'];
const { existsSync, readFileSync } = fs;
const environment = process.env;
const files = new Set();
const variables = new Set();
const sources = [];
const absent = new Set();

const isOwn = (file) => !file.includes('/node_modules/');
const lackOfPackage = (message) => Object.assign(new Error(message), { needsPackages: true });

// ---- What the result depends on.

for (const name of ['readFileSync', 'existsSync', 'readdirSync', 'readFile', 'readdir']) {
  const owner = name.endsWith('Sync') ? fs : fs.promises;
  const original = owner[name];
  owner[name] = (file, ...rest) => {
    if (typeof file === 'string' && isOwn(file)) files.add(path.resolve(file));
    return original(file, ...rest);
  };
}

process.env = new Proxy(environment, {
  get(target, name) {
    if (typeof name === 'string') variables.add(name);
    return target[name];
  },
  has(target, name) {
    if (typeof name === 'string') variables.add(name);
    return name in target;
  },
  set: (target, name, value) => Reflect.set(target, name, value),
});

// ---- Finding modules.

// `baseUrl` and `paths` of a tsconfig.json, which may have comments and trailing commas.
function readAliases(file) {
  let settings;
  try {
    settings = vm.runInNewContext(`[${fs.readFileSync(file, 'utf8')}\n]`, {}, file)[0] ?? {};
  } catch (error) {
    throw error.name === 'SyntaxError' ? new Error(`${error.stack.split('\n')[0]}: invalid JSON; check its commas and brackets`) : error;
  }
  const folder = path.dirname(file);
  const result = {};
  for (const parent of [settings.extends ?? []].flat()) {
    const places = [folder, ...Module.createRequire(file).resolve.paths('package')].map((place) => path.resolve(place, parent));
    const candidates = places.flatMap((place) => [place, `${place}.json`, `${place}/tsconfig.json`]);
    const found = candidates.find((candidate) => candidate.endsWith('.json') && existsSync(candidate));
    if (found) Object.assign(result, readAliases(found));
  }
  const { baseUrl, paths } = settings.compilerOptions ?? {};
  if (baseUrl !== undefined) result.base = path.resolve(folder, baseUrl);
  return paths ? { ...result, paths, folder } : result;
}

function nearestAliases(folder) {
  const file = path.join(folder, 'tsconfig.json');
  if (existsSync(file)) return readAliases(file);
  return folder === '/' ? {} : nearestAliases(path.dirname(folder));
}

// The pattern with the longest prefix comes first.
function aliasTargets(name, { base, paths = {}, folder }) {
  const patterns = Object.keys(paths).sort((a, b) => b.split('*')[0].length - a.split('*')[0].length);
  const targets = patterns.flatMap((pattern) => {
    const [prefix, suffix] = pattern.split('*');
    if (suffix === undefined) return name === pattern ? paths[pattern] : [];
    if (!name.startsWith(prefix) || !name.endsWith(suffix)) return [];
    return paths[pattern].map((target) => target.split('*').join(name.slice(prefix.length, name.length - suffix.length)));
  });
  return [...targets, ...(base ? [name] : [])].map((target) => path.resolve(base ?? folder, target));
}

// Projects often keep a module with their settings out of Git. Returns the step that supplies it.
function recordAbsentFile(name, importer) {
  const suffix = /\.(json|[cm]?[jt]s)$/.test(name) ? '' : path.extname(importer);
  const file = path.resolve(path.dirname(importer), name + suffix);
  files.add(file);
  const source = existsSync(importer) ? readFileSync(importer, 'utf8') : '';
  const imports = [...source.matchAll(/\bimport ([\w\s{},$]{1,300}) from ['"]([^'"]{1,300})/g)];
  const clause = imports.find((match) => match[2] === name)?.[1].replace(/ as \w+/g, '').replace(/\s+/g, ' ');
  if (!clause || file.endsWith('.json')) return `create ${file}`;
  return `create ${file} with ${clause.startsWith('{') ? `the exports ${clause}` : `a default export for \`${clause}\``}`;
}

function resolveWith(aliases) {
  const resolve = Module._resolveFilename;
  Module._resolveFilename = (name, parent, ...rest) => {
    if (!parent?.filename || !isOwn(parent.filename) || Module.isBuiltin(name)) return resolve.call(Module, name, parent, ...rest);
    const isPath = /^[./]/.test(name);
    const targets = isPath ? [name] : [...aliasTargets(name, aliases), name];
    // TypeScript imports `a.ts` as `a.js`.
    for (const target of targets.flatMap((each) => [each, each.replace(/\.([cm]?)js$/, '.$1ts')])) {
      try {
        return resolve.call(Module, target, parent, ...rest);
      } catch (error) {
        if (error.code !== 'MODULE_NOT_FOUND') throw error;
      }
    }
    // `baseUrl` and the pattern `*` match the name of every package too.
    const paths = Object.fromEntries(Object.entries(aliases.paths ?? {}).filter(([pattern]) => pattern !== '*'));
    const [aliased] = aliasTargets(name, { paths, folder: aliases.base ?? aliases.folder }).filter(isOwn);
    const installation = environment.TIDEGATE_PACKAGES_FAILED
      ? 'correct the failed installation above and start again'
      : "list it in package.json, or install the project's packages";
    const step = aliased
      ? `tsconfig.json maps it to ${path.relative('.', aliased)}; correct the import, or create that file`
      : installation;
    const error = new Error(`cannot find '${name}'; ${isPath ? recordAbsentFile(name, parent.filename) : step}`);
    throw Object.assign(error, { code: 'MODULE_NOT_FOUND', needsPackages: !isPath, absentPackage: !isPath && name });
  };
}

// Most configurations import no package but dotenv. Node.js 20.12 has its parser, which saves an installation.
function loadDotenv({ path: names = '.env', override = false } = {}) {
  const texts = [names].flat().filter((name) => fs.existsSync(name)).map((name) => readFileSync(name, 'utf8').trimStart());
  const parsed = Object.assign({}, ...(override ? texts : texts.reverse()).map(util.parseEnv));
  for (const [name, value] of Object.entries(parsed)) if (override || process.env[name] === undefined) environment[name] = value;
  return { parsed };
}

// A configuration often imports handlers, and so their packages, without using them. A stand-in fails as soon as its value is needed.
function standIn(error, isModule = false) {
  const fail = () => {
    throw error;
  };
  const target = Object.bind();
  return new Proxy(target, {
    get(_, name) {
      if (name === 'then' || name === '__esModule') return undefined;
      return name === 'toJSON' || typeof name === 'symbol' ? fail : standIn(error);
    },
    apply: () => standIn(error),
    construct: () => standIn(error),
    // esbuild copies a module into a new object with the same prototype.
    getPrototypeOf: () => (isModule ? standIn(error) : null),
    ownKeys: isModule ? () => [] : fail,
  });
}

const load = Module._load;
Module._load = (name, ...rest) => {
  try {
    return load.call(Module, name, ...rest);
  } catch (error) {
    if (error?.absentPackage !== name) throw error;
    if (util.parseEnv && name === 'dotenv') return { config: loadDotenv, parse: (text) => util.parseEnv(String(text)) };
    if (util.parseEnv && name === 'dotenv/config') return loadDotenv();
    if (!environment.TIDEGATE_PACKAGES_FAILED) throw error;
    absent.add(name);
    return standIn(error, true);
  }
};

// ---- Compiling modules.

function isCommonJS(source) {
  try {
    return Boolean(vm.compileFunction(source));
  } catch {
    return false;
  }
}

function compile(file) {
  const source = fs.readFileSync(file, 'utf8');
  sources.push(source);
  const isTyped = TYPESCRIPT.includes(path.extname(file));
  if (!isTyped && isCommonJS(source)) return source;
  if (!esbuild) throw lackOfPackage('it needs esbuild; install it with `npm install --save-dev esbuild`');
  const meta = { url: pathToFileURL(file), dirname: path.dirname(file), filename: file };
  const options = [
    `--loader=${file.endsWith('x') ? 'tsx' : isTyped ? 'ts' : 'js'}`, '--format=cjs', '--target=node18', '--supported:dynamic-import=false',
    '--sourcemap=inline', '--log-level=error', '--log-limit=1', '--tsconfig-raw={"compilerOptions":{"experimentalDecorators":true}}',
    // In a file named .mts or .mjs, esbuild would take a whole compiled module for its default export.
    `--sourcefile=${file.replace(/\.m([jt]s)$/, '.$1')}`,
    ...Object.entries(meta).map(([name, value]) => `--define:import.meta.${name}=${JSON.stringify(value)}`),
  ];
  const done = spawnSync(esbuild, options, { input: source, encoding: 'utf8', env: environment, maxBuffer: 256 << 20 });
  if (done.status === 0) return done.stdout;
  const [, reason, place] = /\[ERROR\] (.*)\s+(.*:\d+:\d+):/.exec(done.stderr) ?? [];
  throw Object.assign(new Error(reason ?? `esbuild failed: ${done.error ?? done.stderr}`), { place });
}

const loadScript = Module._extensions['.js'];
for (const suffix of ['.js', ...TYPESCRIPT, '.mjs', '.cjs']) {
  Module._extensions[suffix] = (module, file) =>
    isOwn(file) || TYPESCRIPT.includes(suffix) ? module._compile(compile(file), file) : loadScript(module, file);
}

// ---- The result.

// For a `file` variable of a serverless.yml. Each function on the way to the key is called.
async function evaluateVariable(folder, address, options, service) {
  process.chdir(folder);
  const { stage, region } = service.provider ?? {};
  const roots = { self: service, opt: options, param: options, env: process.env, sls: { stage }, aws: { region } };
  const at = (root, keys) => keys.reduce((value, key) => value?.[key], root);
  const resolveConfigurationProperty = async (keys) => at(service, keys);
  async function resolveVariable(text) {
    const choices = text.match(/'[^']*'|"[^"]*"|[^\s,]+/g);
    const values = choices.map((each) => (/^['"]/.test(each) ? each.slice(1, -1) : at(roots, each.split(/[:.]/))));
    const found = values.find((each) => each !== undefined);
    if (found === undefined) throw new Error(`resolveVariable has no value for ${text}`);
    return found;
  }
  // Before version 3, the argument was the framework itself, with `service`.
  const argument = { options, service, resolveVariable, resolveConfigurationProperty };
  const call = (value) => (typeof value === 'function' ? value(argument) : value);
  let value = await call(require(entry));
  for (const key of address.split(/[:.]/).filter(Boolean)) value = await call(value?.[key]);
  if (value === undefined) throw new Error(`it does not export ${address.slice(1)}`);
  fs.writeFileSync(path.join(output, 'service.json'), JSON.stringify(value));
}

async function evaluate() {
  resolveWith(nearestAliases(path.dirname(entry)));
  const request = path.join(output, 'variable.json');
  if (existsSync(request)) return evaluateVariable(...JSON.parse(readFileSync(request, 'utf8')));
  const exported = await require(entry);
  const value = await (exported?.default ?? exported);
  const result = typeof value === 'function' ? await value() : value;
  if (!(result?.service && result.provider) && !result?.services) throw new Error('it must export an object with `service` and `provider`');
  fs.writeFileSync(path.join(output, 'service.json'), JSON.stringify(result));
}

// The message, after the innermost place in the project's own files.
function describe(error) {
  const places = [...String(error?.stack).matchAll(/^ +at (?:.*? \()?(\/.*:\d+:\d+)\)?$/gm)].map((match) => match[1]);
  const place = error?.place ?? places.find((each) => isOwn(each) && !each.includes(path.basename(__filename)));
  return (place ? `${path.relative('.', place)}: ` : '') + (error?.message ?? error);
}

// It exits, because the project's modules may have left timers or connections open.
function finish(failure, needsPackages = false) {
  const words = new Set(sources.join('\n').split(/\W+/));
  // A copied sample of `.env` often has empty values.
  const lacksValue = (name) => (failure ? !environment[name] : environment[name] === undefined);
  const unset = [...variables].filter((name) => lacksValue(name) && words.has(name));
  const report = { files: [...files], variables: [...variables], unset, absent: [...absent], failure, needsPackages };
  fs.writeFileSync(path.join(output, 'report.json'), JSON.stringify(report));
  process.removeAllListeners('exit');
  process.exit(0);
}

process.on('exit', (status) => finish(`it exited with status ${status} before it had a result`));
Error.stackTraceLimit = 30;
evaluate().then(
  () => finish(),
  (error) => finish(describe(error), error?.needsPackages),
);
