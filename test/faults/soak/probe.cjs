// Preloaded into swarmd of any release: its own heap metric includes garbage, which hides a leak.
// GET /memory collects the garbage first. GET /heap returns a heap snapshot, to find a leak.
const v8 = require('node:v8');

delete process.env.NODE_OPTIONS; // Helper processes are not probed.

require('node:http')
  .createServer((request, response) => {
    if (request.url === '/heap') {
      v8.getHeapSnapshot().pipe(response);
      return;
    }
    v8.setFlagsFromString('--expose-gc');
    // The second collection finishes freeing the buffers of the first.
    require('node:vm').runInNewContext('gc(); gc()');
    const usage = process.memoryUsage();
    // Compiled code grows for as long as rare paths warm up, and is no leak.
    const code = v8.getHeapCodeStatistics();
    usage.heapUsed -= code.code_and_metadata_size + code.bytecode_and_metadata_size;
    response.end(JSON.stringify(usage));
  })
  .listen('/run/swarm/probe.sock')
  .unref();
