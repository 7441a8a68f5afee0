// Preloaded into swarmd or swarmctl of any release, to count what the kernel cannot see. It answers
// each connection to SWARM_PROBE_SOCKET with its counts, or writes them to SWARM_PROBE_FILE on exit.
const { writeFileSync } = require('node:fs');
const v8 = require('node:v8');

const { SWARM_PROBE_SOCKET: socket, SWARM_PROBE_FILE: file } = process.env;
delete process.env.NODE_OPTIONS; // Helper processes are not probed.

const profiler = new v8.GCProfiler();
profiler.start();
let collectedBytes = 0;
const rpcs = {};

/** The heap's present contents, and all that collections have taken from it. */
function allocatedBytes() {
  for (const { beforeGC, afterGC } of profiler.stop().statistics) {
    collectedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  profiler.start();
  return collectedBytes + v8.getHeapStatistics().used_heap_size;
}

function countRpcs() {
  const http2 = require('node:http2');
  const { connect } = http2;
  http2.connect = (...target) => {
    const session = connect(...target);
    const { request } = session;
    session.request = (headers, ...options) => {
      const method = headers[':path'].split('.').at(-1);
      rpcs[method] = (rpcs[method] ?? 0) + 1;
      return request.call(session, headers, ...options);
    };
    return session;
  };
}

/** The length of each loaded script, without Node's own. The debugger slows the process afterwards. */
function scripts() {
  const lengths = {};
  const session = new (require('node:inspector').Session)();
  session.connect();
  session.on('Debugger.scriptParsed', ({ params: { url, length } }) => {
    if (url.includes('/') && !/^node:|probe\.cjs$/.test(url)) lengths[url] = length;
  });
  session.post('Debugger.enable');
  session.disconnect();
  return lengths;
}

const report = (withScripts) =>
  JSON.stringify({ allocatedBytes: allocatedBytes(), rpcs, scripts: withScripts ? scripts() : {} });

if (file) {
  process.on('exit', () => writeFileSync(file, report(true)));
} else {
  countRpcs();
  require('node:net')
    .createServer((client) => client.once('data', (ask) => client.end(report(`${ask}` === 's'))))
    .listen(socket)
    .unref();
}
