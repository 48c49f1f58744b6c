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
const { attempt, fileStep, files, importStep, lineStep, manifestIn, namesIn, shown, stageSteps, stem } = require('./serverless-files.cjs');
const { checkService } = require('./serverless-service.cjs');
const { evaluateVariable } = require('./serverless-variable.cjs');

const [entry, output, esbuild] = process.argv.splice(2, 3, 'package');
const TYPESCRIPT = ['.ts', '.tsx', '.mts', '.cts'];
const { existsSync, readFileSync } = fs;
const environment = process.env;
const variables = new Set();
const sources = [];
const absent = new Set();
const warnings = new Set();
// The folders of the workspace's packages, by name. Null before the installation.
const members = JSON.parse(environment.TIDEGATE_WORKSPACE ?? 'null');
// By the absolute path of an absent file: the sample that is read in its place.
const samples = JSON.parse(readFileSync(path.join(output, 'samples.json'), 'utf8'));

const isOwn = (file) => !file.includes('/node_modules/');
const lackOfPackage = (message) => Object.assign(new Error(message), { needsPackages: true });
const ancestors = (folder) => (folder === '/' ? [folder] : [folder, ...ancestors(path.dirname(folder))]);
const packageOf = (name) => name.split('/', name.startsWith('@') ? 2 : 1).join('/');

// ---- What the result depends on.

for (const name of ['readFileSync', 'existsSync', 'readdirSync', 'readFile', 'readdir']) {
  const owner = name.endsWith('Sync') ? fs : fs.promises;
  const original = owner[name];
  owner[name] = (file, ...rest) => {
    if (typeof file !== 'string' || !isOwn(file)) return original(file, ...rest);
    files.add(path.resolve(file));
    const sample = samples[path.resolve(file)];
    if (!sample) return original(file, ...rest);
    files.add(sample);
    warnings.add(`${shown(file)} does not exist, so ${shown(sample)} is used; for your own values, copy it to that name`);
    // A sample often explains its values in comments, which JSON does not allow.
    const isJSON = name === 'readFileSync' && file.endsWith('.json') && rest[0] === 'utf8';
    return isJSON ? original(sample, 'utf8').replace(/("(?:[^"\\\n]|\\.)*"?)|\/\/.*/g, '$1') : original(sample, ...rest);
  };
}

// Node.js reads that file without `fs`.
const loadEnvFile = process.loadEnvFile;
process.loadEnvFile &&= (file = '.env') => (fs.existsSync(String(file)) ? loadDotenv({ path: String(file) }) : loadEnvFile(file));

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
    else if (parent.startsWith('.')) result.gap = `${shown(file)} extends ${parent}, which does not exist`;
  }
  const { baseUrl, paths } = settings.compilerOptions ?? {};
  if (baseUrl !== undefined) result.base = path.resolve(folder, baseUrl);
  return paths ? { ...result, paths, folder, file } : result;
}

function nearestAliases(folder) {
  const file = ancestors(folder).map((each) => path.join(each, 'tsconfig.json')).find(existsSync);
  return file ? { folder: path.dirname(file), file, ...readAliases(file) } : { folder };
}

// The pattern with the longest prefix comes first.
function aliasTargets(name, { base, paths, folder }) {
  const patterns = Object.keys(paths ?? {}).sort((a, b) => b.split('*')[0].length - a.split('*')[0].length);
  const targets = patterns.flatMap((pattern) => {
    const [prefix, suffix] = pattern.split('*');
    if (suffix === undefined) return name === pattern ? paths[pattern] : [];
    if (!name.startsWith(prefix) || !name.endsWith(suffix)) return [];
    if (!Array.isArray(paths[pattern])) throw new Error(`put the value of "${pattern}" in tsconfig.json's \`paths\` in brackets`);
    return paths[pattern].map((target) => target.split('*').join(name.slice(prefix.length, name.length - suffix.length)));
  });
  return [...targets, ...(base ? [name] : [])].map((target) => path.resolve(base ?? folder, target));
}

// What macOS or Windows would find, because they ignore case.
function respelled(file) {
  if (existsSync(file)) return file;
  const folder = respelled(path.dirname(file));
  const name = path.basename(file);
  const wanted = stem(name);
  const found = new Set(namesIn(folder).map(stem).filter((each) => each.toLowerCase() === wanted.toLowerCase()));
  return path.join(folder, found.size === 1 ? [...found][0] + name.slice(wanted.length) : name);
}

const resolve = Module._resolveFilename;
function firstModule(targets, ...context) {
  // TypeScript imports `a.ts` as `a.js`.
  for (const target of targets.flatMap((each) => [each, each.replace(/\.([cm]?)js$/, '.$1ts')])) {
    try {
      return resolve.call(Module, target, ...context);
    } catch (error) {
      if (error.code !== 'MODULE_NOT_FOUND') throw error;
    }
  }
}

// A package of the workspace needs no installation. As in bundles, its `src` stands for a build that has not run.
function memberModule(name) {
  const folder = members?.[packageOf(name)];
  if (!folder) return undefined;
  const rest = name.slice(packageOf(name).length);
  // From inside the package, its name follows its `exports`.
  const output = /^(?:\.\/)?([^/]+)\/[^/]+$/.exec(manifestIn(folder).main)?.[1];
  const sources = [rest, ...(output && `${rest}/`.startsWith(`/${output}/`) ? [rest.slice(output.length + 1)] : [])];
  const targets = [name, folder + rest, ...sources.map((each) => `${folder}/src${each}`)];
  return firstModule(targets, { filename: `${folder}/package.json`, paths: [] });
}

function resolveWith(aliases) {
  Module._resolveFilename = (name, parent, ...rest) => {
    if (!parent?.filename || !isOwn(parent.filename) || Module.isBuiltin(name)) return resolve.call(Module, name, parent, ...rest);
    const isPath = /^[./]/.test(name);
    const targets = isPath ? [path.resolve(path.dirname(parent.filename), name)] : aliasTargets(name, aliases);
    const sampled = Object.keys(samples).find((file) => targets.some((target) => [file, stem(file)].includes(target)));
    const found = firstModule(isPath ? [name] : [...targets, name], parent, ...rest) ?? memberModule(name) ?? sampled;
    if (found) return found;
    // Only the installation shows whether a name is an indirect dependency.
    const mayBePackage = !isPath && (!members || isListed(name, parent.filename));
    const other = !mayBePackage && firstModule(targets.map(respelled), parent);
    if (other) {
      warnings.add(`'${name}' is taken from ${shown(other)}; correct the case of that import in ${shown(parent.filename)}`);
      return other;
    }
    const step = isPath ? importStep(targets[0], name, parent.filename) : !mayBePackage && ownCodeStep(name, parent.filename, aliases);
    const error = new Error(`cannot find '${name}'; ${step || packageStep(name, parent.filename)}`);
    throw Object.assign(error, { code: 'MODULE_NOT_FOUND', needsPackages: !step, absentPackage: !isPath && name });
  };
}

// ---- The steps that supply an absent module.

// Whether a package.json expects the name from outside the workspace.
function isListed(name, importer) {
  const manifests = [entry, importer].flatMap(ancestors).map(manifestIn);
  const sections = manifests.flatMap((each) => [each.dependencies, each.devDependencies, each.optionalDependencies]);
  return !members?.[packageOf(name)] && sections.some((section) => section?.[packageOf(name)] !== undefined);
}

function packageStep(name, importer) {
  const failed = environment.TIDEGATE_PACKAGES_FAILED && 'correct the failed installation above and start again';
  if (isListed(name, importer)) return failed || "correct the import, or install the project's packages";
  const step = `correct the import, or add ${packageOf(name)} to package.json, or to \`paths\` in tsconfig.json if it is your own code`;
  return failed ? `${step}; a package also needs you to ${failed}` : step;
}

// Undefined if nothing in the project matches the name.
function ownCodeStep(name, importer, { paths, base, folder, file, gap }) {
  // `baseUrl` and the pattern `*` match the name of every package too.
  const [aliased] = aliasTargets(name, { paths: { ...paths, '*': [] }, folder: base ?? folder }).filter(isOwn);
  if (aliased) return `tsconfig.json maps it to ${shown(aliased)}; ${importStep(aliased, name, importer)}`;
  const member = members[packageOf(name)];
  if (member) return `run the build of the package in ${member}, or correct the import`;
  if (gap) return `no package.json lists it, and ${gap}; restore that file with its \`paths\``;
  // The shortest prefix covers the project's other aliases too.
  for (const prefix of ['', /^[@~#$]?\/?/.exec(name)[0], name.slice(0, name.indexOf('/') + 1)]) {
    const roots = [path.dirname(entry), folder].flatMap((each) => [`${each}/src`, each]);
    const root = roots.find((each) => ![undefined, importer].includes(firstModule([path.join(each, name.slice(prefix.length))], module)));
    if (!root) continue;
    const rule = `"${prefix}*": ["./${path.relative(base ?? folder, `${root}/*`)}"]`;
    const step = file
      ? `add ${rule} to compilerOptions.paths in ${file}`
      : `create ${folder}/tsconfig.json with {"compilerOptions": {"paths": {${rule}}}}`;
    return `no package.json lists it; if it stands for ${shown(path.join(root, name.slice(prefix.length)))}, ${step}`;
  }
}

// ---- Running without packages.

// Most configurations import no package but dotenv. Node.js 20.12 has its parser, which saves an installation.
function loadDotenv({ path: names = '.env', override = false } = {}) {
  const texts = [names].flat().filter((name) => fs.existsSync(name)).map((name) => fs.readFileSync(name, 'utf8').trimStart());
  const parsed = Object.assign({}, ...(override ? texts : texts.reverse()).map(util.parseEnv));
  for (const [name, value] of Object.entries(parsed)) if (override || process.env[name] === undefined) environment[name] = value;
  return { parsed };
}

function dotenvStandIn() {
  const parse = (text) => util.parseEnv(String(text));
  const needsPackage = () => {
    throw lackOfPackage("it needs the package dotenv; install the project's packages");
  };
  return { config: loadDotenv, configDotenv: loadDotenv, parse, populate: needsPackage, decrypt: needsPackage };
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
    if (util.parseEnv && name === 'dotenv') return dotenvStandIn();
    if (util.parseEnv && name === 'dotenv/config') return loadDotenv();
    if (!environment.TIDEGATE_PACKAGES_FAILED) throw error;
    absent.add(name);
    return standIn(error, true);
  }
};

// ---- Compiling modules.

function compile(file) {
  const source = fs.readFileSync(file, 'utf8');
  sources.push(source);
  const isTyped = TYPESCRIPT.includes(path.extname(file));
  if (!isTyped && attempt(() => vm.compileFunction(source))) return source;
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
  const step = reason?.startsWith('Top-level await') ? '; move it into an async function, and export the promise of the configuration' : '';
  throw Object.assign(new Error(reason ? reason + step : `esbuild failed: ${done.error ?? done.stderr}`), { place });
}

// Node.js runs a file with an unknown suffix as JavaScript.
function loadOwn(module, file) {
  try {
    return module._compile(compile(file), file);
  } catch (error) {
    if (!/\.ya?ml$/.test(file)) throw error;
    const variable = `'\${file(./${path.relative(path.dirname(entry), file)})}'`;
    throw new Error(`Node.js cannot import YAML; remove that import and write ${variable} for its value, or parse the file with js-yaml`);
  }
}

const loadScript = Module._extensions['.js'];
for (const suffix of ['.js', ...TYPESCRIPT, '.mjs', '.cjs']) {
  Module._extensions[suffix] = (module, file) =>
    isOwn(file) || TYPESCRIPT.includes(suffix) ? loadOwn(module, file) : loadScript(module, file);
}

// ---- The result.

function variableStep() {
  const unset = unsetVariables((each) => environment[each] === undefined).slice(0, 20).join(', ');
  return unset ? `pass --value env:NAME=VALUE for each variable that this depends on; these are unset: ${unset}` : 'give it a value';
}

// Only those that the project's own files name.
function unsetVariables(lacksValue) {
  const words = new Set(sources.join('\n').split(/\W+/));
  return [...variables].filter((name) => lacksValue(name) && words.has(name));
}

async function evaluateService() {
  // Some programs export nothing, and write the framework's file instead. That file would hide the program at the next start.
  let written;
  const write = fs.writeFileSync;
  fs.writeFileSync = (file, content, ...rest) => {
    if (path.resolve(String(file)) !== path.resolve('serverless.json')) return write(file, content, ...rest);
    written = JSON.parse(content);
  };
  const exported = await require(entry);
  const value = await (exported?.default ?? (exported?.service ? exported : (written ?? exported)));
  const result = typeof value === 'function' ? await value() : value;
  if (!result?.services) checkService(Object(result), { warn: (text) => warnings.add(text), step: variableStep });
  return result;
}

async function evaluate() {
  resolveWith(nearestAliases(path.dirname(entry)));
  const request = attempt(() => readFileSync(path.join(output, 'variable.json'), 'utf8'));
  const result = await (request ? evaluateVariable(entry, ...JSON.parse(request)) : evaluateService());
  if (result === '' && Object.keys(samples).length > 0) warnings.add(`the value of ${JSON.parse(request)[1].slice(1)} is empty`);
  fs.writeFileSync(path.join(output, 'service.json'), JSON.stringify(result));
}

// The message, after the innermost place in the project's own files.
function describe(error) {
  const places = [...String(error?.stack).matchAll(/^ +at (?:.*? \()?(\/.*:\d+:\d+)\)?$/gm)].map((match) => match[1]);
  const place = error?.place ?? places.find((each) => isOwn(each) && !each.startsWith(__dirname));
  const parts = [(place ? `${shown(place)}: ` : '') + (error?.message ?? error)];
  if (error?.code === 'ENOENT' && error.syscall === 'open') parts.push(fileStep(path.resolve(String(error.path))));
  const isInvalidJSON = error instanceof SyntaxError && /^\/.*\.json: /.test(error.message);
  if (isInvalidJSON) parts.push('make that file valid JSON, with double quotes and without comments or trailing commas');
  const lacksStage = !process.argv.includes('--stage') && sources.some((text) => text.includes('argv') && text.includes('stage'));
  const hasOtherCause = error?.absentPackage || error instanceof ReferenceError || isInvalidJSON;
  if (lacksStage && !hasOtherCause) parts.push('if it needs a stage on the command line, add --parameter stage=NAME');
  const hasStep = parts.length > 1 || String(error?.message).includes('; ') || unsetVariables((name) => !environment[name]).length > 0;
  if (!hasStep) parts.push(place && !error.place ? lineStep(place, error) : 'correct what that message describes');
  if (!hasOtherCause) parts.push(...stageSteps(unsetVariables((name) => !environment[name])));
  return [...parts, ...warnings].join('; ');
}

// It exits, because the project's modules may have left timers or connections open.
function finish(failure, { needsPackages = false, lacksKey = false } = {}) {
  // A copied sample of `.env` often has empty values.
  const unset = unsetVariables((name) => (failure ? !environment[name] : environment[name] === undefined));
  const empty = failure || Object.keys(samples).length === 0 ? [] : unsetVariables((name) => environment[name] === '');
  if (empty.length) warnings.add(`these variables are empty: ${empty.slice(0, 20).join(', ')}; set one with --value env:NAME=VALUE`);
  const report = {
    files: [...files], variables: [...variables], unset, absent: [...absent], warnings: [...warnings], failure, needsPackages, lacksKey,
  };
  fs.writeFileSync(path.join(output, 'report.json'), JSON.stringify(report));
  process.removeAllListeners('exit');
  process.exit(0);
}

process.on('exit', (status) => finish(`it exited with status ${status} before it had a result`));
Error.stackTraceLimit = 30;
evaluate().then(
  () => finish(),
  (error) => finish(describe(error), Object(error)),
);
