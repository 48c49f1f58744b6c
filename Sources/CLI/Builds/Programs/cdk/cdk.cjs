// Loaded into a CDK application: records the files that it reads, and how its assets would be bundled.
'use strict';
const fs = require('fs'), path = require('path'), Module = require('module');
const { CDK_OUTDIR: output, TIDEGATE_PROJECT: project } = process.env;
const read = new Set(), sources = new WeakMap();

// Reads which requirements and sources the bundling command or Dockerfile of Python code puts together.
function layout(script, folder, handler) {
  const locate = (word) => path.resolve(folder, word.replace(/["']|^.?\/asset-input\/?|\*[^/]*$/g, ''));
  const isOwn = (file) => (file + '/').startsWith(project + '/') && fs.existsSync(file);
  const folders = new Set();
  let list;
  for (const command of script.split(/[;&|\n]/)) {
    const [program, ...words] = command.trim().split(/\s+/), operands = words.filter((word) => !word.startsWith('-'));
    const required = command.match(/pip.* (?:-r|--requirement) +(\S+)/);
    if (required && isOwn(locate(required[1]))) list ??= locate(required[1]);
    if (program === 'cd' && operands[0] && isOwn(locate(operands[0]))) folder = locate(operands[0]);
    if (!['cp', 'rsync', 'COPY', 'ADD'].includes(program)) continue;
    for (const word of operands.slice(0, -1).filter((each) => isOwn(locate(each)))) {
      const source = locate(word), keepsName = path.basename(operands.at(-1)) === path.basename(source);
      const isUnpacked = /\*|\.$/.test(word) || program !== 'cp' && fs.statSync(source).isDirectory();
      folders.add(isUnpacked && !keepsName ? source : path.dirname(source));
    }
  }
  const module = String(handler).split('.').slice(0, -1).join('/') + '.py';
  const code = [...folders].find((each) => fs.existsSync(path.join(each, module)));
  return { code, list, others: [...folders].filter((each) => each !== code && isOwn(each)) };
}

function describe(resource, { folder, bundling }) {
  const metadata = { 'aws:asset:path': folder }, options = bundling?.props ?? {};
  // This construct drops its bundling options when bundling is off.
  const isBundled = bundling || resource.node?.scope?.constructor.name === 'PythonLayerVersion';
  const script = bundling?.command?.join('\n') ?? '';
  if (/\b(pip3?|poetry|uv) /.test(script) || /^python/.test(resource.runtime)) {
    const { code = folder, list, others } = layout(script, folder, resource.handler);
    metadata['aws:asset:path'] = code;
    metadata.BuildProperties = { RequirementsFile: list, PackageFolders: others.filter((each) => each !== code) };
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
  if (resource.cfnResourceType === 'AWS::Lambda::Function' && /\/jsii-kernel-\w+\/node_modules\/(?!aws-cdk-lib\/)/.test(folder)) {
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

function wrapCode({ Code }) {
  Code.fromDockerBuild = (folder, options) => {
    const command = [fs.readFileSync(path.resolve(folder, options?.file ?? 'Dockerfile'), 'utf8')];
    return Code.fromAsset(folder, { bundling: { command, image: { image: 'unused' } } });
  };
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
      return asset;
    },
  });
}

const load = Module.prototype.load, readFileSync = fs.readFileSync;
Module.prototype.load = function (file, ...rest) {
  read.add(file);
  load.call(this, file, ...rest);
  if (file.endsWith('/aws-s3-assets/lib/asset.js')) wrapAssets(this.exports);
  if (file.endsWith('/aws-lambda/lib/code.js')) wrapCode(this.exports);
  if (file.endsWith('/core/lib/stack.js') && this.exports.Stack) wrapStack(this.exports);
};
fs.readFileSync = function (file, ...rest) {
  if (typeof file === 'string') read.add(path.resolve(file));
  return readFileSync.call(this, file, ...rest);
};

process.on('exit', () => {
  // A compiler that runs before the application reads the handlers too.
  if (!fs.existsSync(path.join(output, 'manifest.json'))) return;
  const main = path.resolve(process.argv[1] ?? '/');
  const isOwn = (file) => file.startsWith(project + '/') && !/\/(node_modules|site-packages)\//.test(file);
  // ES modules are loaded unseen, so the usual folders of an application stand for them.
  const unseen = isOwn(main) && !read.has(main) && !require.main ? [main, path.resolve('bin'), path.resolve('lib')] : [];
  const files = [...read, ...unseen].filter(isOwn).flatMap((file) => [file, file.replace(/\.js$/, '.ts')]);
  fs.appendFileSync(path.join(output, 'files-read'), files.join('\n') + '\n');
});
