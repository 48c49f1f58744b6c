// Leads connections to AWS's host names to the local server of `tidegate dev`.
const net = require('net');
const tls = require('tls');
const [plain, secure, hosts] = (process.env.TIDEGATE_AWS_REDIRECT || '0 0 (?!)').split(' ');

function redirect(connect, from, to) {
  return function (...given) {
    const object = given.find((item) => item && typeof item === 'object');
    const options = { port: given[0], host: given[1], ...object };
    const isAtAWS = String(options.port) === from && new RegExp(hosts, 'i').test(options.host);
    if (options.socket || !isAtAWS) return connect.apply(this, given);
    // The peer is a loopback port that `tidegate dev` holds, so its certificate need not be verified.
    const local = { ...options, host: '127.0.0.1', port: Number(to), servername: options.host, rejectUnauthorized: false };
    return connect.call(this, local, given.find((item) => typeof item === 'function'));
  };
}

tls.connect = redirect(tls.connect, '443', secure);
net.connect = net.createConnection = redirect(net.connect, '80', plain);
const agent = require('http').Agent.prototype;
agent.createConnection = redirect(agent.createConnection, '80', plain);

// Code often has the address of its author's DynamoDB Local or LocalStack. If that does not run, the local server takes its place.
const localHost =
  /^([\w-]+|127\.0\.0\.1|0\.0\.0\.0|\w+\.docker\.internal|docker\.for\.\w+\.(localhost|host\.internal)|[\w.]*localhost\.localstack\.cloud)$/;
const absences = new Map();

/** @type {(host: string, port: string) => boolean} */
function isAbsent(host, port) {
  const url = `http://${host}:${port}`;
  if (!absences.has(url)) {
    // A request needs its Host header at once, and only another process can be waited for.
    const probe = "net.connect(process.argv[2], process.argv[1], process.exit).on('error', () => process.exit(3))";
    const result = require('child_process').spawnSync(process.execPath, ['-e', probe, '--', host, port], { env: {}, timeout: 30000 });
    absences.set(url, result.status === 3);
    if (result.status === 3) console.warn(`nothing listens at ${url}, so this client calls the AWS server of \`tidegate dev\``);
  }
  return absences.get(url);
}

const { request } = require('http');
require('http').request = function (options, ...rest) {
  const host = options?.hostname ?? options?.host;
  const port = String(options?.port ?? plain);
  const signature = options?.headers?.authorization ?? options?.headers?.Authorization;
  const isForAWS = /\/(?!execute-api|es\/)[\w-]+\/aws4_request/.test(signature);
  const isChosen = port === plain || [process.env.TIDEGATE_AWS_ENDPOINT, process.env.AWS_ENDPOINT_URL_LAMBDA].join().includes(`:${port}`);
  if (!isForAWS || isChosen || !localHost.test(host) || !isAbsent(host, port)) return request.call(this, options, ...rest);
  const headers = Object.fromEntries(Object.entries(options.headers).filter(([name]) => name.toLowerCase() !== 'host'));
  return request.call(this, { ...options, host: '127.0.0.1', hostname: '127.0.0.1', port: Number(plain), headers }, ...rest);
};

const proxy = process.env.TIDEGATE_AWS_PROXY;
if (proxy) {
  if (process.env.HTTPS_PROXY === proxy) delete process.env.HTTPS_PROXY;
  const children = require('child_process'), { spawn } = children.ChildProcess.prototype;
  children.ChildProcess.prototype.spawn = function (options) {
    if (!options.envPairs?.some((pair) => pair.startsWith('HTTPS_PROXY='))) options.envPairs?.push('HTTPS_PROXY=' + proxy);
    return spawn.call(this, options);
  };
  for (const name of ['spawnSync', 'execSync', 'execFileSync']) {
    const run = children[name];
    children[name] = (...given) => {
      if (process.env.HTTPS_PROXY) return run(...given);
      process.env.HTTPS_PROXY = proxy;
      try { return run(...given); } finally { delete process.env.HTTPS_PROXY; }
    };
  }
}
