// Checks the service that a serverless.ts exports, before JSON hides its undefined values. Most come from variables that are not set.
'use strict';

// The loader replaces `process.env` later, to record what the project reads.
const isDevelopment = Boolean(process.env.TIDEGATE_DEVELOPMENT);
const PLACES_MAX = 5;

// `report` has `warn(text)`, and `step()`, which says how to set the variables.
function checkService(result, report) {
  const keys = ['service', 'provider'];
  if (!keys.some((key) => key in result)) throw new Error('its default export or `module.exports` needs `service` and `provider`');
  for (const key of keys) if (!result[key]) throw new Error(`give \`${key}\` a value in the object that it exports`);
  // Without a type check, an import that matches no export is undefined, and JSON omits it.
  const functions = result.functions ?? {};
  const lost = Object.keys(functions).filter((name) => functions[name] === undefined);
  const step = 'unless that is intended, check that each import matches its export, default or named';
  if (lost.length) report.warn(`these functions are undefined: ${lost.join(', ')}; ${step}`);
  const open = Object.keys(functions).filter((name) => routesOf(functions[name]).some(hasBlankAuthorizer));
  if (open.length) report.warn(`routes of ${open.join(', ')} are open, because their \`authorizer\` has no value; ${report.step()}`);
  if (isDevelopment) {
    for (const owner of [result.provider, ...Object.values(functions)]) omitUndefinedReferences(owner?.environment, report);
    for (const [name, settings] of Object.entries(functions)) {
      if (!Array.isArray(settings?.events)) continue;
      settings.events = settings.events.filter((event) => isDefinedEvent(name, event, report));
      for (const route of routesOf(settings)) markUndefinedAuthorizer(route?.authorizer, functions);
    }
    for (const authorizer of Object.values(result.provider.httpApi?.authorizers ?? {})) {
      if (isUnset(authorizer, 'functionArn') && !authorizer.functionName) authorizer.functionArn = '';
    }
  }
  const places = undefinedWords(JSON.parse(JSON.stringify(result)), []);
  const list = places.slice(0, PLACES_MAX).join(', ') + (places.length > PLACES_MAX ? ` and ${places.length - PLACES_MAX} more` : '');
  if (list) report.warn(`these values contain the word "undefined": ${list}; ${report.step()}`);
}

function routesOf(settings) {
  return [settings?.url, ...[settings?.events].flat().map((event) => event?.http ?? event?.httpApi ?? event?.websocket)];
}

// Whether the key is written, but has no value.
function isUnset(settings, key) {
  return key in Object(settings) && [undefined, null].includes(settings[key]);
}

function hasBlankAuthorizer(route) {
  return isUnset(route, 'authorizer') || route?.authorizer === '';
}

// JSON would turn `{ sns: undefined }` into an empty map. A route is kept, because another route could answer in its place.
function isDefinedEvent(name, event, report) {
  const [type, ...others] = Object.keys(event ?? {});
  if (!type || others.length || /^(http|websocket)/.test(type)) return true;
  const lacksBucket = type === 's3' && isUnset(event.s3, 'bucket');
  if (event[type] !== undefined && !lacksBucket) return true;
  report.warn(`the \`${type}\` event of ${name} is skipped, because ${lacksBucket ? 'its bucket' : 'it'} is undefined; ${report.step()}`);
  return false;
}

// JSON omits a variable that is undefined, but would turn `{ Ref: undefined }` into an empty map.
function omitUndefinedReferences(values, report) {
  for (const [name, value] of Object.entries(values ?? {})) {
    const [key, ...others] = Object.keys(value ?? {});
    if (others.length || !/^(Ref$|Fn::)/.test(key) || value[key] !== undefined) continue;
    values[name] = undefined;
    report.warn(`functions run without ${name}, because its ${key} is undefined; ${report.step()}`);
  }
}

// Without its `arn`, the `name` would have to be a function of the service. An empty ARN blocks only the routes of this authorizer.
function markUndefinedAuthorizer(authorizer, functions) {
  const keys = ['authorizerId', 'id', 'arn'];
  const unset = keys.find((key) => isUnset(authorizer, key));
  if (!unset || keys.some((key) => authorizer[key]) || Object.hasOwn(functions, authorizer.name)) return;
  // An id that no template declares blocks its routes, and the check for this word names the place.
  if (unset !== 'id' || !authorizer.name) authorizer[unset] = unset === 'arn' ? '' : 'undefined';
}

// The paths of strings such as `orders-undefined`. Prose and code have spaces.
function undefinedWords(value, keys) {
  if (typeof value === 'string') return /\bundefined\b/.test(value) && !/\s/.test(value) ? [keys.join('.')] : [];
  return Object.entries(value ?? {}).flatMap(([key, child]) => undefinedWords(child, [...keys, key]));
}

module.exports = { checkService };
