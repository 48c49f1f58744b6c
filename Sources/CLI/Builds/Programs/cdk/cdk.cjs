// Loaded into a CDK application: records the files that it reads, and how its assets would be bundled.
'use strict';
const fs = require('fs'), path = require('path'), Module = require('module');
const { CDK_OUTDIR: output, TIDEGATE_PROJECT: project } = process.env;
const read = new Set(), sources = new WeakMap();

const isOwn = (file) => (file + '/').startsWith(project + '/') && fs.existsSync(file);
const isFolder = (file) => fs.existsSync(file + '/.');
// The folders of a bundle that Python searches.
const searched = /^\/(asset-output|asset|var\/task|opt)(\/python(\/lib\/[^/]+\/site-packages)?)?(\/|$)/;
const valued = /^(-t|--(target|platform|implementation|python(-version|-platform)?|abi|only-binary|cache-dir|exclude|include))$/;
const takesNoValue = /^([^-]|-[qU]$|--(upgrade$|quiet|no-[cd]|.*=))/;
const requirement = /^[A-Za-z][\w-]*(\[[\w,-]+\])?([=<>~!]=?[\w.*]+,?)*$/;

// Reads what a bundling command or Dockerfile installs and copies. A copy's target is relative to a folder that Python searches.
function readScript(script, input, { volumes = [], workingDirectory = '.', environment = {} }) {
  const mounts = [...volumes, { containerPath: '/asset-input', hostPath: input }], found = { copies: [], packages: [] };
  let folder = input;
  const locate = (word) => {
    const mount = mounts.find((each) => (word + '/').startsWith(path.join(each.containerPath, '/')));
    return mount ? path.resolve(mount.hostPath, './' + word.slice(mount.containerPath.length)) : path.resolve(folder, word);
  };
  const hasOtherIndex = /index|links|codeartifact|pip.conf|:\/\/| -[if] /i.test(script + Object.keys(environment));
  for (const command of [`cd ${workingDirectory}`, ...script.replace(/\\\r?\n/g, ' ').split(/[;&|\n]/)]) {
    const [program, ...words] = command.replace(/["'()]|^\s*(then|else) |(^|\s)(#|\d?>).*/g, '').trim().split(/\s+/);
    const operands = words.filter((word, index) => !word.startsWith('-') && !valued.test(words[index - 1]));
    if (program === 'cd' && operands[0] && isOwn(locate(operands[0]))) folder = locate(operands[0]);
    if (program !== 'echo' && /pip[\d.]* /.test(command) && words.includes('install')) {
      const list = words.find((_, index) => ['-r', '--requirement'].includes(words[index - 1]));
      const names = operands.slice(operands.indexOf('install') + 1).filter((word) => word !== list);
      const locals = names.filter((word) => /^[./]/.test(word)).map(locate).filter(isOwn);
      if (list && isOwn(locate(list))) found.list ??= locate(list);
      for (const each of locals.filter(isFolder)) found.copies.push({ source: isOwn(each + '/src') ? each + '/src' : each, target: '' });
      // The word after an unknown option may be its value, and a stranger may own that name at the index.
      const isPackage = (word) => requirement.test(word) && takesNoValue.test(words[words.indexOf(word) - 1]);
      if (!hasOtherIndex && command.includes('/asset-output')) found.packages.push(...names.filter(isPackage));
    }
    if (!['cp', 'rsync', 'COPY', 'ADD'].includes(program)) continue;
    const last = operands.pop();
    for (const word of operands) {
      const source = locate(word.replace(/\*[^/]*$/, '')), name = path.basename(source);
      const place = searched.test(last) ? last.replace(searched, '') : path.basename(last) === name ? name : '';
      const isUnpacked = /\*|\.\/?$/.test(word) || isFolder(source) && (program === 'rsync' ? word.endsWith('/') : program !== 'cp');
      const isMade = script.split(/[;&\n]/).some((each) => /^\s*mkdir /.test(each) && each.includes(last));
      const isInside = !isUnpacked && path.basename(place) !== name && (/(^|[/.])$/.test(place) || operands.length > 1 || isMade);
      const target = path.resolve('/', place, isInside ? name : '').slice(1);
      if (isOwn(source)) found.copies.push({ source, target });
    }
  }
  return found;
}

// Python code runs from its source folders, unless bundling gives it other names.
function pythonMetadata(folder, bundling, script, handler) {
  const { list, packages, copies } = readScript(script, folder, bundling);
  const roots = copies.map(({ source, target }) => {
    const root = path.resolve(source.slice(0, source.length - target.length));
    return path.join(root, target) === source && isOwn(root) ? root : undefined;
  });
  // A local bundler is a program, which cannot be read. It usually copies one of these.
  if (bundling.local && !copies.length) roots.push(...[folder, folder + '/src'].filter(isOwn));
  const module = String(handler).split('.').slice(0, -1).join('/') + '.py';
  const code = roots.find((each) => each && fs.existsSync(path.join(each, module))) ?? folder;
  const BuildProperties = {
    RequirementsFile: list, Packages: packages, Copies: roots.includes(undefined) ? copies : undefined,
    PackageFolders: [...new Set(roots)].filter((each) => each && each !== code),
  };
  return { 'aws:asset:path': code, BuildProperties };
}

function describe(resource, { folder, bundling }) {
  const metadata = { 'aws:asset:path': folder }, options = bundling?.props ?? {};
  // This construct drops its bundling options when bundling is off.
  const isBundled = bundling || resource.node?.scope?.constructor.name === 'PythonLayerVersion';
  const script = bundling?.command?.join(/^(pip3?|python3?|cp)$/.test(bundling.command[0]) ? ' ' : '\n') ?? '';
  if (/\b(pip3?|poetry|uv) |\/python\b/.test(script) || /^python/.test(resource.runtime ?? resource.compatibleRuntimes)) {
    Object.assign(metadata, pythonMetadata(folder, bundling ?? {}, script, resource.handler));
  }
  if (/\.[cm]?[jt]sx?$/.test(options.entry ?? '')) {
    metadata.BuildMethod = 'esbuild';
    metadata.BuildProperties = {
      EntryPoints: [options.entry], External: [...options.externalModules ?? [], ...options.nodeModules ?? []], Format: options.format,
      Loader: options.loader, Define: options.define, MainFields: options.mainFields, Sourcemap: options.sourceMap,
      Tsconfig: options.tsconfig && path.resolve(options.tsconfig), Banner: options.banner && { js: options.banner },
    };
  } else if (options.entry && options.moduleDir) {
    Object.assign(metadata, { BuildMethod: 'go1.x', 'aws:asset:path': options.entry.replace(/\/[^/]*\.go$/, '') });
  } else if (isBundled && resource.cfnResourceType === 'AWS::Lambda::LayerVersion') {
    metadata.BuildMethod = fs.existsSync(path.join(folder, 'package.json')) ? 'nodejs' : 'python3';
  }
  // jsii unpacks the construct libraries of other languages into a folder that it removes when it exits.
  const hasCode = /^AWS::Lambda::(Function|LayerVersion)$/.test(resource.cfnResourceType);
  if (hasCode && /\/jsii-kernel-\w+\/node_modules\/(?!aws-cdk-lib\/)/.test(folder)) {
    metadata['aws:asset:path'] = path.join(output, 'libraries', folder.split('/node_modules/').pop());
    if (fs.existsSync(folder)) fs.cpSync(folder, metadata['aws:asset:path'], { recursive: true, dereference: true });
  }
  resource.cfnOptions.metadata = { ...resource.cfnOptions.metadata, ...metadata };
}

// Windows and macOS ignore case, and Windows also accepts backslashes.
function spelledAsOnDisk(file) {
  if (fs.existsSync(file)) return file;
  const plain = path.resolve(file.replaceAll('\\', '/')), parent = spelledAsOnDisk(path.dirname(plain)), name = path.basename(plain);
  const names = fs.existsSync(parent + '/.') ? fs.readdirSync(parent) : [];
  return path.join(parent, names.find((each) => each.toLowerCase() === name.toLowerCase()) ?? name);
}

// A published project often has a placeholder for its author's account or region.
function wrapStack({ Stack: { prototype } }) {
  const { parseEnvironment } = prototype, usable = (value, pattern, variable) => {
    if (typeof value !== 'string' || pattern.test(value) || value.includes('{Token[')) return value;
    console.error(`warning: a stack's env has ${JSON.stringify(value)}, so ${variable} is used; correct it before you deploy`);
    return process.env[variable];
  };
  prototype.parseEnvironment = function (env) {
    const region = usable(env?.region, /^[a-z-]+-\d+$/, 'CDK_DEFAULT_REGION');
    return parseEnvironment.call(this, { account: usable(env?.account, /^\d+$/, 'CDK_DEFAULT_ACCOUNT'), region });
  };
}

// Most releases of the CDK 1 do not say which file has a nested stack's template.
function wrapNestedStack({ NestedStack: { prototype } }) {
  const prepare = prototype._prepareTemplateAsset;
  prototype._prepareTemplateAsset = function () {
    const { cfnOptions } = this.nestedStackResource;
    cfnOptions.metadata = { ...cfnOptions.metadata, 'aws:asset:path': this.templateFile };
    return prepare.call(this);
  };
}

// With `outdir: 'cdk.out'`, the stacks would be written into the project.
function wrapApp(exports) {
  exports.App = new Proxy(exports.App, {
    construct: (target, [props], subclass) => Reflect.construct(target, [props?.outdir ? { ...props, outdir: output } : props], subclass),
  });
}

function wrapCode({ Code }) {
  Code.fromDockerBuild = (folder, options) => {
    const command = [fs.readFileSync(path.resolve(folder, options?.file ?? 'Dockerfile'), 'utf8')];
    return Code.fromAsset(folder, { bundling: { command, image: { image: 'unused' } } });
  };
}

// The CDK reads the secret with a custom resource, but it is also an attribute of the client.
function wrapPoolClient({ UserPoolClient: { prototype } }, core) {
  Object.defineProperty(prototype, 'userPoolClientSecret', {
    get() { return core.SecretValue.resourceAttribute(this.node.defaultChild.getAtt('ClientSecret').toString()); },
  });
}

// A look-up gives a dummy text, which constructs refuse as a name or an ARN. They accept a value that the deployment resolves.
function wrapParameter({ StringParameter }, core) {
  StringParameter.valueFromLookup = (scope, name, fallback) => {
    const { account, region } = core.Stack.of(scope);
    const stored = scope.node.tryGetContext(`ssm:account=${account}:parameterName=${name}:region=${region}`);
    return stored ?? fallback ?? StringParameter.valueForStringParameter(scope, name);
  };
}

// For the sources of a `BucketDeployment`. The CDK deletes the folders that it makes for literal data.
function keepUpload(source, hash) {
  const kept = path.join(output, 'uploads', hash);
  if (fs.existsSync(kept)) return;
  fs.mkdirSync(path.dirname(kept), { recursive: true });
  if (path.basename(source).startsWith('s3-deployment')) fs.cpSync(source, kept, { recursive: true });
  else fs.symlinkSync(source, kept);
}

function wrapAssets(exports) {
  const { Asset } = exports, addMetadata = Asset.prototype.addResourceMetadata;
  Asset.prototype.addResourceMetadata = function (resource, property) {
    addMetadata.call(this, resource, property);
    describe(resource, sources.get(this));
  };
  exports.Asset = new Proxy(Asset, {
    construct(target, [scope, id, props], subclass) {
      const folder = spelledAsOnDisk(path.resolve(props.path)), exists = fs.existsSync(folder);
      // A front end that is not built must not stop the API, and hashing a folder would only cost time.
      const changes = { path: exists ? folder : __dirname, assetHash: folder, assetHashType: 'custom' };
      if (!exists) fs.appendFileSync(path.join(output, 'absent-assets'), folder + '\n');
      const asset = Reflect.construct(target, [scope, id, { ...props, ...changes }], subclass);
      sources.set(asset, { folder, bundling: props.bundling });
      if (exists && !props.bundling && scope?.constructor.name.includes('Deployment')) keepUpload(folder, asset.assetHash);
      // `AWS::Include` reads an API's definition from this address.
      const isDocument = exists && /\.(ya?ml|json)$/.test(folder) && !isFolder(folder);
      if (isDocument && /\b(openapi|swagger)"? *:/.test(readFileSync(folder, 'utf8'))) asset.s3ObjectUrl = folder;
      return asset;
    },
  });
}

// Older releases of jsii ignore the variable that silences their banner about Node.js, and Python prints it as bytes.
if (process.argv[1]?.endsWith('jsii-runtime.js')) {
  const { error } = console, { stripVTControlCharacters } = require('util');
  console.error = (...parts) => {
    if (!stripVTControlCharacters(String(parts[0])).startsWith('!!')) error(...parts);
  };
}

const load = Module.prototype.load, readFileSync = fs.readFileSync;
Module.prototype.load = function (file, ...rest) {
  read.add(file);
  load.call(this, file, ...rest);
  if (file.endsWith('/aws-s3-assets/lib/asset.js')) wrapAssets(this.exports);
  if (file.endsWith('/aws-lambda/lib/code.js')) wrapCode(this.exports);
  if (file.endsWith('/aws-cdk-lib/aws-cognito/lib/user-pool-client.js')) wrapPoolClient(this.exports, this.require('../../core'));
  if (file.endsWith('/aws-ssm/lib/parameter.js') && process.env.TIDEGATE_DEFERS_LOOKUPS) {
    wrapParameter(this.exports, this.require(file.includes('/aws-cdk-lib/') ? '../../core' : '@aws-cdk/core'));
  }
  if (file.endsWith('/@aws-cdk/core/lib/nested-stack.js')) wrapNestedStack(this.exports);
  if (file.endsWith('/core/lib/app.js') && this.exports.App) wrapApp(this.exports);
  if (file.endsWith('/core/lib/stack.js') && this.exports.Stack) wrapStack(this.exports);
};
fs.readFileSync = function (file, ...rest) {
  if (typeof file === 'string') read.add(path.resolve(file));
  return readFileSync.call(this, file, ...rest);
};
// As inputs, the files that the application writes would cause one synthesis after another.
const written = new Set();
for (const [name, index] of [['writeFileSync', 0], ['appendFileSync', 0], ['renameSync', 1], ['copyFileSync', 1]]) {
  const usual = fs[name];
  fs[name] = function (...values) {
    if (typeof values[index] === 'string') written.add(path.resolve(values[index]));
    return usual.apply(this, values);
  };
}
// The CDK and other packages search the project too, so only calls from the project's own code count.
for (const [name, folderOf] of [['readdirSync', path.resolve], ['existsSync', (file) => path.resolve(file, '..')]]) {
  const usual = fs[name];
  fs[name] = function (file, ...rest) {
    const caller = typeof file === 'string' ? String(new Error().stack).split('\n')[2] ?? '' : '';
    const isOwnCall = caller.includes(project + '/') && !caller.includes('/node_modules/') && !caller.includes(__filename);
    if (isOwnCall) read.add(folderOf(file) + '/*');
    return usual.call(this, file, ...rest);
  };
}

process.on('exit', () => {
  // A compiler that runs before the application reads the handlers too.
  if (!fs.existsSync(path.join(output, 'manifest.json'))) return;
  const main = path.resolve(process.argv[1] ?? '/');
  const isSource = (file) => file.startsWith(project + '/') && !/\/(node_modules|site-packages)\//.test(file);
  // ES modules are loaded unseen, so the usual folders of an application stand for them.
  const unseen = isSource(main) && !read.has(main) && !require.main ? [main, path.resolve('bin'), path.resolve('lib')] : [];
  const files = [...read, ...unseen].filter(isSource).flatMap((file) => [file, file.replace(/\.js$/, '.ts')])
    .filter((file) => !written.has(file));
  fs.appendFileSync(path.join(output, 'files-read'), files.join('\n') + '\n');
});
