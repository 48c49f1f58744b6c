// Evaluates a variable such as `${file(settings.js):key}` for serverless-loader.cjs. Each function on the way to the key is called.
'use strict';

async function evaluateVariable(entry, folder, address, options, service) {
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
  // Before version 3, the argument was the framework itself, with `service`, `processedInput` and `variables`.
  const argument = { options, service, processedInput: { options }, resolveVariable, resolveConfigurationProperty };
  argument.variables = { options, service, serverless: argument };
  const call = (value) => (typeof value === 'function' ? value(argument) : value);
  let value = await call(require(entry));
  for (const key of address.split(/[:.]/).filter(Boolean)) value = await call(value?.[key]);
  if (value === undefined) throw Object.assign(new Error(`it does not export ${address.slice(1)}`), { lacksKey: true });
  return value;
}

module.exports = { evaluateVariable };
