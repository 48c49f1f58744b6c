// Looks at the project's files for serverless-loader.cjs, and describes how to supply an absent one. Settings are often kept out of Git.
'use strict';
// The loader replaces these functions later, to record what the project reads.
const { existsSync, readFileSync, readdirSync } = require('fs');
const path = require('path');

// The files that the result depends on.
const files = new Set();

const shown = (file) => path.relative('.', file);
const stem = (name) => name.replace(/\.(json|[cm]?[jt]sx?)$/, '');
const namesIn = (folder) => attempt(() => readdirSync(folder)) ?? [];
const textOf = (file) => attempt(() => readFileSync(file, 'utf8')) ?? '';
const manifestIn = (folder) => attempt(() => JSON.parse(textOf(`${folder}/package.json`).trim())) ?? {};

function attempt(action) {
  try {
    return action();
  } catch {
    return undefined;
  }
}

// The scripts of package.json and the Makefile's targets, each as its command and its text.
function scripts() {
  const targets = [...textOf('Makefile').matchAll(/^(\w[\w./-]*):.*((?:\r?\n(?:\t|if|else|endif).*)+)/gm)];
  return [
    ...Object.entries(manifestIn('.').scripts ?? {}).map(([name, text]) => [`npm run ${name}`, String(text)]),
    ...targets.map(([, name, text]) => [`make ${name}`, text.trim().replace(/;?\s*\n\s*/g, '; ').replaceAll('$@', name)]),
  ];
}

function writes(command, file) {
  const target = command.trim().split(/[\s>]/).at(-1).replace(/^(\.|\$\(\w+\))\//, '');
  return /\b(cp|ln)\b|>/.test(command) && target === shown(file);
}

// For `config/undefined.yml`, the files such as `config/dev.yml`.
function namesThatFit(file) {
  const [start, end] = path.basename(file).split('undefined');
  const names = end === undefined ? [] : namesIn(path.dirname(file)).filter((name) => name.startsWith(start) && name.endsWith(end));
  return names.length ? ` (that folder has ${names.slice(0, 5).join(', ')})` : '';
}

// The values that the project's scripts give to variables such as NODE_ENV. Those of other variables could be secrets.
function stageSteps(unset) {
  const settings = scripts().flatMap(([, text]) => text.replace(/["']/g, '').match(/(?<![\w-])\w{1,60}=[\w-]{1,30}(?![^\s&;])/g) ?? []);
  const isStage = (name) => unset.includes(name) && /(^|_)(ENV|ENVIRONMENT|STAGE)$/.test(name);
  const found = [...new Set(settings.filter((each) => isStage(each.split('=')[0])))].slice(0, 5);
  return found.length ? [`the project's scripts set ${found.join(', ')}`] : [];
}

function fileStep(file, content = '') {
  files.add(file);
  if (/\bundefined\b/.test(shown(file))) return `a value in that path seems to be unset${namesThatFit(file)}`;
  const [command, text] = scripts().find(([, each]) => each.split(/[&;|]|\)(?!\/)/).some((part) => writes(part, file))) ?? [];
  if (command) return `create ${file}${content}; in ${process.cwd()}, \`${command}\` may do that: it runs \`${text.slice(0, 300)}\``;
  const start = path.basename(file).slice(0, 3).toLowerCase();
  const similar = namesIn(path.dirname(file)).filter((each) => each.toLowerCase().startsWith(start)).slice(0, 5);
  return `create ${file}${content}, or correct the path${similar.length ? ` (that folder has ${similar.join(', ')})` : ''}`;
}

// The properties that a source reads from one of its variables, such as `region` and `table.name`.
function keysOf(variable, source) {
  const uses = [...source.matchAll(/(?<![\w$./'"-])([\w$]{1,60})\??\.([\w$.?]{1,200})(\(?)/g)].filter((use) => use[1] === variable);
  const keys = uses.map(([, , chain, call]) => chain.replaceAll('?', '').split('.').slice(0, call ? -1 : undefined).join('.'));
  for (const [, owner, key] of source.matchAll(/([\w$]{1,60})\[['"]([\w-]{1,60})['"]\]/g)) if (owner === variable) keys.push(key);
  for (const [, names, owner] of source.matchAll(/\{([\w\s,$]{1,300})\} ?= ?([\w$]+)(?![\w$.])/g)) {
    if (owner === variable) keys.push(...names.split(/[\s,]+/));
  }
  return [...new Set(keys)].filter(Boolean).slice(0, 20).join(', ');
}

function importStep(target, name, importer) {
  const file = stem(target) === target ? target + (existsSync(target) ? '/index' : '') + path.extname(importer) : target;
  const source = textOf(importer);
  const imports = [...source.matchAll(/\b(?:import|const) ([\w\s{},$*]{1,300}) (?:from |= require\()['"]([^'"]{1,300})/g)];
  const statement = imports.find((match) => match[2] === name);
  const clause = statement?.[1].replace(/(?<!\*) as \w+|, type \w+/g, '').replace(/\s+/g, ' ');
  if (!clause) return fileStep(file);
  const keys = clause.startsWith('{') ? clause : keysOf(clause.replace('* as ', ''), source);
  if (file.endsWith('.json')) return fileStep(file, keys && ` with the keys ${keys}`);
  if (statement[0].startsWith('const')) return fileStep(file, keys && ` whose \`module.exports\` has ${keys}`);
  if (/^[{*]/.test(clause)) return fileStep(file, keys && ` with the exports ${keys}`);
  return fileStep(file, ` with a default export for \`${clause}\`${keys && ` that has ${keys}`}`);
}

// For an error that has no more specific step. The place has the form FILE:LINE:COLUMN.
function lineStep(place, error) {
  const [, file, line] = /^(.*):(\d+):\d+$/.exec(place);
  const code = textOf(file).split('\n')[line - 1]?.trim().slice(0, 160) ?? '';
  const key = /\(reading '(.*)'\)|destructure property '([^']*)'/.exec(error?.message)?.slice(1).find(Boolean);
  const owner = key && code.match(/[\w$.]+/g)?.find((chain) => `${chain}.`.includes(`.${key}.`))?.split(`.${key}`)[0];
  if (key) return `give ${owner ? `\`${owner}\`` : `what \`${code}\` reads`} a value in the settings that it comes from`;
  return error instanceof TypeError || error instanceof ReferenceError ? `correct \`${code}\`` : 'correct what that message describes';
}

module.exports = { attempt, fileStep, files, importStep, lineStep, manifestIn, namesIn, shown, stageSteps, stem };
