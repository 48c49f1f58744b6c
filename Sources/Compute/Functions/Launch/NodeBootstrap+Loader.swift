// The part of the Node.js bootstrap that finds and loads the handler's module.

extension NodeBootstrap {
  /// Finds the handler as Lambda does.
  static let loader: String = #"""
    function isFile(file) {
      try {
        return fs.statSync(file).isFile();
      } catch {
        return false;
      }
    }

    const taskRoot = fs.realpathSync(env.LAMBDA_TASK_ROOT);
    const searchFolders = (env.NODE_PATH ?? '').split(':').filter((folder) => path.basename(folder) === 'node_modules');

    // The folder of the nearest package.json, if that declares ES modules.
    function modulePackage(folder) {
      if (path.basename(folder) === 'node_modules') return undefined;
      const file = path.join(folder, 'package.json');
      if (!isFile(file)) return folder === path.dirname(folder) ? undefined : modulePackage(path.dirname(folder));
      try {
        return JSON.parse(fs.readFileSync(file, 'utf8')).type === 'module' ? folder : undefined;
      } catch {
        return undefined;
      }
    }

    // A package.json above the code does not exist at AWS, so it must not turn CommonJS files into ES modules.
    const outerPackage = modulePackage(path.dirname(taskRoot));

    function isMislabelled(file) {
      if (!outerPackage || !file.endsWith('.js') || modulePackage(path.dirname(file)) !== outerPackage) return false;
      try {
        return Boolean(vm.compileFunction(fs.readFileSync(file, 'utf8')));
      } catch {
        return false;
      }
    }

    // Node.js ignores NODE_PATH for `import`, but Lambda finds the packages of layers there too. The hook costs a thread, so it is
    // registered only when it is needed. It needs Node.js 18.19 or newer.
    const importParents = searchFolders.filter(fs.existsSync).map((folder) => pathToFileURL(path.join(folder, '..', 'index.js')).href);
    let needsImportHook = importParents.length > 0 || Boolean(outerPackage || env._TIDEGATE_LAYERS);

    function registerImportHook() {
      if (!needsImportHook) return;
      needsImportHook = false;
      const hook = `import fs from 'node:fs'; import path from 'node:path'; import url from 'node:url'; import vm from 'node:vm';
      const outerPackage = ${JSON.stringify(outerPackage)}, layers = ${JSON.stringify(layers)};
      ${isFile} ${modulePackage} ${isMislabelled} ${inLayers}
      export async function resolve(name, context, next) {
        const importer = context.parentURL;
        let failure;
        for (const parentURL of [importer, ...(/^[./]|:/.test(name) ? [] : ${JSON.stringify(importParents)})]) {
          try {
            const found = await next(inLayers(name), { ...context, parentURL });
            return found.url.startsWith('file:') && isMislabelled(url.fileURLToPath(found.url)) ? { ...found, format: 'commonjs' } : found;
          } catch (error) {
            failure ??= error;
            if (error.code !== 'ERR_MODULE_NOT_FOUND') break;
          }
        }
        throw failure;
      }`;
      Module.register?.(`data:text/javascript,${encodeURIComponent(hook)}`);
    }

    // Set if the layers could not be shown in /opt.
    const layers = env._TIDEGATE_LAYERS;

    function inLayers(name) {
      if (!layers || !name.startsWith('/opt/')) return name;
      const first = path.join(layers, name.split('/')[2]);
      return fs.existsSync(first) || isFile(`${first}.js`) ? layers + name.slice('/opt'.length) : name;
    }

    function adaptRequire() {
      const [compile, load, resolve] = [Module.prototype._compile, Module._extensions['.js'], Module._resolveFilename];
      if (needsImportHook) {
        Module.prototype._compile = function (source, ...rest) {
          if (needsImportHook && /\bimport\s*\(/.test(source)) registerImportHook();
          return compile.call(this, source, ...rest);
        };
      }
      if (outerPackage) {
        Module._extensions['.js'] = (module, file) =>
          isMislabelled(file) ? module._compile(fs.readFileSync(file, 'utf8'), file) : load(module, file);
      }
      if (layers) Module._resolveFilename = (name, ...rest) => resolve.call(Module, inLayers(name), ...rest);
    }

    function warnAboutOuterModules() {
      const outer = Module._nodeModulePaths(path.dirname(taskRoot)).filter((folder) => !searchFolders.includes(folder));
      const file = Object.keys(require.cache).find((file) => outer.some((folder) => file.startsWith(`${folder}/`)));
      if (file) log('WARN', [`${file} is above the function's folder, so it will be missing when the function is deployed`]);
    }

    async function loadModule(folder, name) {
      adaptRequire();
      const base = path.resolve(taskRoot, folder, name);
      const requireFromTask = Module.createRequire(path.join(taskRoot, 'index.js'));
      // As at AWS, the handler `.name` is in the folder's main module.
      if (!name) return requireFromTask(`${base}/`);
      const file = ['', '.js', '.mjs', '.cjs'].map((extension) => base + extension).find(isFile);
      if (!file) return requireFromTask(requireFromTask.resolve(name, { paths: [taskRoot, path.dirname(base)] }));
      const isModule = file.endsWith('.mjs') || (file.endsWith('.js') && modulePackage(path.dirname(file)) && !isMislabelled(file));
      if (isModule) registerImportHook();
      return isModule ? import(pathToFileURL(file).href) : requireFromTask(file);
    }

    async function loadHandler(text) {
      if (text.includes('..')) throw runtimeError('MalformedHandlerName', `'${text}' is not a valid handler name: it contains '..'`);
      const match = /^([^.]*)\.(.+)$/.exec(path.basename(text));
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
      warnAboutOuterModules();
      const handler = match[2].split('.').reduce((value, key) => value?.[key], loaded);
      if (handler === undefined || handler === null) throw runtimeError('HandlerNotFound', `${text} is undefined or not exported`);
      if (typeof handler !== 'function') throw runtimeError('HandlerNotFound', `${text} is not a function`);
      return handler;
    }
    """#
}
