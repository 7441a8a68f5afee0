import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import type { Logger } from '../../../../common/log/logger.ts';
import { DroppedFrames } from '../../../../netdriver/overlay/dropped-frames.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const MINUTE = 60_000;

describe('the log about frames that an overlay drops', () => {
  let clock: VirtualClock;
  let lines: unknown[];
  let log: DroppedFrames;

  beforeEach(() => {
    clock = new VirtualClock();
    lines = [];
    const warn = (details: unknown) => lines.push(details);
    log = new DroppedFrames({ clock, logger: { warn } as unknown as Logger });
  });

  const note = (containerName: string, dropped: number) =>
    log.note([{ kind: 'container', names: { containerName }, dropped }]);

  test('has a line per sender and hour, and all frames of it', () => {
    note('a', 0);
    for (let minute = 0; minute <= 60; minute += 4) {
      note('a', 10 + minute);
      note('b', 1);
      clock.pass(4 * MINUTE);
    }
    assert.deepEqual(lines, [
      { containerName: 'a', frames: 10 },
      { containerName: 'b', frames: 1 },
      { containerName: 'a', frames: 60 },
    ]);
  });

  test('counts on when the rules were written anew', () => {
    note('a', 10);
    clock.pass(30 * MINUTE);
    note('a', 3);
    clock.pass(30 * MINUTE);
    note('a', 5);
    assert.deepEqual(lines.slice(1), [{ containerName: 'a', frames: 5 }]);
  });

  test('names a container once that starts again and again', () => {
    for (let i = 0; i < 10; i++) {
      note('a', 7);
      log.note([]);
      clock.pass(MINUTE);
      note('a', 0);
    }
    assert.equal(lines.length, 1);
  });
});
