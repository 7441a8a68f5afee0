import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeText, LINE_COMMENTS, YAML } from '../../../../common/formats/text-file.ts';

const TEXT = 'A=grün 🐳\n# comment\nB=2\n';
const latin1 = (text: string) => Buffer.from(text, 'latin1');

test('every Unicode encoding, BOM and line end gives the same text', () => {
  const encodings = [
    (text: string) => Buffer.from(text),
    (text: string) => Buffer.from(text, 'utf16le'),
    (text: string) => Buffer.from(text, 'utf16le').swap16(),
  ];
  for (const encode of encodings) {
    for (const bom of ['', '\uFEFF']) {
      for (const end of ['\n', '\r\n', '\r']) {
        assert.equal(decodeText(encode(bom + TEXT.replaceAll('\n', end))), TEXT);
      }
    }
  }
});

test('other encodings are refused with the line, and without its content', () => {
  assert.throws(() => decodeText(latin1('A=1\nPW=grün\n'), LINE_COMMENTS), {
    message: 'line 2 is not UTF-8 (Latin-1 or Windows-1252?); save the file as UTF-8',
  });
  const appended = Buffer.concat([Buffer.from('A=1\n'), Buffer.from('B=2\n', 'utf16le')]);
  assert.throws(() => decodeText(appended), /line 2 contains a NUL byte/);
  const truncated = Buffer.from('A=1', 'utf16le').subarray(0, 5);
  assert.throws(() => decodeText(truncated), /line 1 is not valid UTF-16/);
});

test('a comment may be in any encoding', () => {
  assert.match(decodeText(latin1('# Größe\nA=1'), LINE_COMMENTS), /\nA=1$/);
  assert.match(decodeText(latin1('a: "b" # Größe'), YAML), /^a: "b"/);
  assert.throws(() => decodeText(latin1('a: "b # Größe"'), YAML), /line 1 is not UTF-8/);
});
