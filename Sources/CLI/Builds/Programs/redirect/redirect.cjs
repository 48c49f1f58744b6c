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
