import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PflagCommand } from '../../../../common/formats/flags/pflag-command.ts';

test('a digit is a flag if the command has it, and otherwise a negative number', () => {
  const command = new PflagCommand().option('-6, --ipv6');
  assert.deepEqual(command.parseOptions(['-6', '-1', '-64']).operands, ['-1', '-64']);
  assert.deepEqual(command.opts(), { ipv6: true });
});
