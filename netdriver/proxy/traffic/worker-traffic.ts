import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { Coalescer } from '../../base/coalescer.ts';
import {
  activeSplit,
  type Backend,
  countingNames,
  parseSampleKey,
  TABLES,
  withCompanions,
} from '../config/index.ts';
import { type BackendSample, parseSamples } from '../counters.ts';
import type { RuntimeApi } from '../runtime-api.ts';
import { increaseOf, parseStickTable, type StickTable } from './stick-table.ts';
import { Tally } from './tally.ts';

/** Their commands must fit HAProxy's buffer. */
const ROUTES_PER_QUERY = 50;

interface Components extends Pacing {
  readonly api: Pick<RuntimeApi, 'query' | 'dump'>;
  readonly tally: Tally;
}

/** Turns the stick tables of one worker into increments of the tally. */
export class WorkerTraffic {
  readonly #components: Components;
  readonly #reading = new Coalescer(() => this.#read());
  #requests: StickTable = new Map();
  #latencies: StickTable = new Map();
  #holds: StickTable = new Map();
  /** By key of `#requests`: those that have no response yet. */
  #waiting = new Map<string, number>();
  /** By backend name. */
  #retries = new Map<string, number>();
  #isBaseline = false;

  constructor(components: Components) {
    this.#components = components;
  }

  read(): Promise<void> {
    return this.#reading.run();
  }

  /** Skips what an adopted worker has counted so far, which the previous daemon has reported. */
  skipPast(): Promise<void> {
    this.#isBaseline = true;
    return this.read();
  }

  /** Adds what was open at the last `read`, and returns the services that this worker has counted. */
  addGauges(): Set<string> {
    const { tally } = this.#components;
    const serviceIds = new Set<string>();
    for (const [text, { conn_cur: open }] of this.#requests) {
      const key = parseSampleKey(text);
      serviceIds.add(key.serviceId);
      if (open === 0) continue;
      tally.of(key).open += open;
      tally.of(key).waiting += this.#waiting.get(text) ?? 0;
    }
    for (const [serviceId, { conn_cur: arrived }] of this.#holds) {
      const held = arrived - (this.#holds.get(`${serviceId}/released`)?.conn_cur ?? 0);
      if (held > 0 && !serviceId.includes('/')) tally.ofService(serviceId).held += held;
    }
    return serviceIds;
  }

  /** Rules cannot see retries before HAProxy 2.8, so they come from the counters of split routes. */
  async readRetries(backends: readonly Backend[]): Promise<void> {
    const slices = new TimeSlices(this.#components, "read HAProxy's retries");
    const split: Backend[] = [];
    for (const backend of backends) {
      if (activeSplit(backend.source)) split.push(backend);
      else for (const name of countingNames(backend)) this.#retries.delete(name);
    }
    while (split.length > 0) {
      const batch = split.splice(0, ROUTES_PER_QUERY);
      const commands = batch.flatMap(countingBackends).map(({ name }) => `show stat ${name} 2 -1`);
      const reply = await this.#components.api.query(commands.join(';'));
      const samples = await slices.run(parseSamples(reply));
      for (const backend of batch) this.#countRetries(backend, samples);
    }
  }

  #countRetries(backend: Backend, samples: ReadonlyMap<string, BackendSample>): void {
    const { serviceId, split } = backend.source;
    const canaryId = split?.canaryId ?? '';
    for (const { name, role } of countingBackends(backend)) {
      const total = samples.get(name)?.retries;
      if (total === undefined) continue;
      const retries = total - (this.#retries.get(name) ?? total);
      this.#retries.set(name, total);
      const version = role === 'canary' ? role : 'stable';
      if (retries > 0)
        this.#components.tally.of({ serviceId, canaryId, version }).retries += retries;
    }
  }

  async #read(): Promise<void> {
    const slices = new TimeSlices(this.#components, "read HAProxy's stick tables");
    const show = async (table: string): Promise<StickTable> =>
      slices.run(parseStickTable(await this.#components.api.dump(`show table ${table}`)));
    const requests = await show(TABLES.requests);
    const isEmpty = requests.size === 0;
    const latencies = isEmpty ? requests : await show(TABLES.latencies);
    const isOpen = [...requests.values()].some((entry) => entry.conn_cur > 0);
    this.#holds = isOpen ? await show(TABLES.holds) : new Map();
    const tally = this.#isBaseline ? new Tally() : this.#components.tally;
    this.#isBaseline = false;
    this.#countRequests(requests, tally);
    this.#countLatencies(latencies, tally);
  }

  #countRequests(table: StickTable, tally: Tally): void {
    const waiting = new Map<string, number>();
    for (const [text, entry] of table) {
      const increase = increaseOf(entry, this.#requests.get(text));
      const { conn_cnt: started, conn_cur: open, gpc0: answered, gpc1: failed } = increase;
      const unanswered = Math.max(0, (this.#waiting.get(text) ?? 0) + started - answered - failed);
      // No rule runs when a client gives up, so that shows only in the balance.
      const abandoned = Math.max(0, unanswered - open);
      if (unanswered > abandoned) waiting.set(text, unanswered - abandoned);
      if (answered + failed + abandoned === 0) continue;
      const key = parseSampleKey(text);
      tally.of(key).requests += answered + failed + abandoned;
      tally.of(key).errors += failed + (key.canaryId ? abandoned : 0);
    }
    this.#requests = table;
    this.#waiting = waiting;
  }

  #countLatencies(table: StickTable, tally: Tally): void {
    for (const [text, entry] of table) {
      const increase = increaseOf(entry, this.#latencies.get(text));
      const { conn_cnt: count, gpt0: sumMs, gpc0: notFound, gpc1: badRequests } = increase;
      if (count + notFound + badRequests === 0) continue;
      const key = parseSampleKey(text);
      tally.of(key).addLatency(key.bucket, count, sumMs);
      tally.of(key).notFound += notFound;
      tally.of(key).badRequests += badRequests;
    }
    this.#latencies = table;
  }
}

function countingBackends(route: Backend): Backend[] {
  return withCompanions(route).filter(({ role }) => role !== 'fallback');
}
