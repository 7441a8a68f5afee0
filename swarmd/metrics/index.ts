export { EventLoopWatch } from './event-loop-watch.ts';
export { metricsRoute, startMetricsListener } from './http.ts';
export { NodeLoopProbe } from './loop-probe.ts';
export { Metrics, processFacts } from './metrics.ts';
