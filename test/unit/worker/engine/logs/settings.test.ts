import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { logSettings, resolveLogConfig } from '../../../../../worker/engine/logs/settings.ts';

type Options = Record<string, string>;
const NO_DEFAULTS = { name: '', options: {} };
const resolve = (Type: string, Config: Options, defaults = NO_DEFAULTS, isTask = false) =>
  resolveLogConfig({ LogConfig: { Type, Config } }, defaults, { isTask, labels: {} });

describe('log options', () => {
  it('take sizes as people write them', () => {
    const sizes = { '1.5m': 1.5 * 2 ** 20, '10MiB': 10 * 2 ** 20, '2 kb': 2048, '-1': Infinity };
    for (const [text, bytes] of Object.entries(sizes)) {
      assert.equal(
        logSettings({ LogConfig: { Config: { 'max-size': text } } })?.file.maxBytes,
        bytes,
      );
    }
  });

  it('are refused with the cause', () => {
    const cases: [string, Options, RegExp][] = [
      ['', { 'max-size': 'big' }, /invalid max-size: 'big'/],
      ['', { 'max-file': '0' }, /invalid max-file/],
      ['', { mode: 'fast' }, /invalid mode/],
      ['local', { compress: 'maybe' }, /invalid compress/],
      ['', { mode: 'non-blocking', 'max-buffer-size': '2g' }, /max-buffer-size.*limit/],
      ['journald', { 'max-size': '1m' }, /unknown log opt 'max-size' for journald/],
      ['journald', { 'cache-max-file': '5000' }, /cache-max-file.*limit/],
      ['journald', { tag: '{{.Nope}}' }, /invalid log option tag/],
      ['syslog', { 'syslog-address': 'logs.example:514' }, /invalid syslog-address/],
      ['syslog', { 'syslog-address': 'tcp://logs.example:70000' }, /invalid syslog-address/],
      ['syslog', { 'syslog-facility': '24' }, /invalid syslog-facility/],
      ['syslog', { 'syslog-tls-cert': '/cert' }, /require each other/],
      ['fluentd', { 'fluentd-address': 'udp://logs.example' }, /invalid fluentd-address/],
      ['gelf', {}, /gelf-address is a required parameter/],
      ['gelf', { 'gelf-address': 'udp://logs.example' }, /invalid gelf-address/],
      [
        'gelf',
        { 'gelf-address': 'tcp://a:1', 'gelf-compression-type': 'gzip' },
        /only valid for UDP/,
      ],
    ];
    for (const [driver, options, error] of cases)
      assert.throws(() => resolve(driver, options), error);
  });

  it('get a warning if they have no effect', () => {
    const cases: [string, string, Options][] = [
      ['', 'max-buffer-size', { 'max-buffer-size': '4m' }],
      ['', 'compress', { compress: 'true', 'max-file': '1' }],
      ['journald', 'mode', { mode: 'blocking' }],
      ['fluentd', 'fluentd-max-retries', { 'fluentd-max-retries': '3', 'fluentd-async': 'true' }],
    ];
    for (const [driver, key, options] of cases) {
      const { warnings } = resolve(driver, options);
      assert.deepEqual(
        warnings.map((warning) => warning.split(' ')[3]),
        [key],
      );
    }
  });

  it('that release 0.1.0 stored unchecked still work', () => {
    const Config = { mode: 'fast', compress: 'maybe', 'max-buffer-size': 'x', 'max-file': '2' };
    assert.equal(logSettings({ LogConfig: { Config } })?.file.maxFiles, 2);
    assert.deepEqual(resolve('json-file', Config, NO_DEFAULTS, true).LogConfig.Config, Config);
  });

  it('inherit the node’s defaults only for its driver', () => {
    const defaults = { name: 'syslog', options: { tag: 'node', 'cache-max-file': '2' } };
    const of = (Type: string, Config: Options, isTask = false) =>
      resolve(Type, Config, defaults, isTask).LogConfig;
    assert.deepEqual(of('', { tag: 'own' }), {
      Type: 'syslog',
      Config: { tag: 'own', 'cache-max-file': '2' },
    });
    assert.deepEqual(of('journald', {}).Config, { 'cache-max-file': '2' });
    assert.deepEqual(of('json-file', {}).Config, {});
    assert.deepEqual(of('', { 'max-size': '1m' }, true).Config, defaults.options);
  });
});
