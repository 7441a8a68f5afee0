import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Template, TemplateError } from '../../../../common/formats/go-template/index.ts';
import { TEMPLATE_LIMITS } from '../../../../common/limits/template.ts';
import {
  checkTemplate,
  expandTemplate,
  sampleScope,
} from '../../../../common/workloads/tasks/template.ts';
import { templateViolations } from '../../../../manager/admission/service/task.ts';
import { refuseNew } from '../../../../manager/admission/violations.ts';
import { ContainerSpec } from '../../../../proto/gen/swarm/specs.ts';
import fc from '../../../support/fast-check.ts';

const service = { name: 'web', labels: { a: '1', b: '2' }, indices: [] };
const expand = (text: string) => expandTemplate(text, sampleScope(service));
const refused = (message: RegExp) => ({ code: 'SWM_INVALID_ARGUMENT', message });
const WIDE = '{{$a := printf "%10000d" 1}}';
const STEPS = /evaluation: \d+ is over the limit of 50000 /;
const OUTPUT = /output: \d+ characters is over the limit of 16000000 /;

const excessive: Record<string, [string, RegExp]> = {
  'printf width': ['{{printf "%400000000d" 1}}', /printf: 400000000 characters .* of 10000 /],
  'printf precision': ['{{printf "%.101f" 1}}', /printf: 101 is over the limit of 100 /],
  'pad width': ['{{pad "x" 0 20000}}', /pad: 20000 characters/],
  'many wide verbs': [`{{printf "${'%10000d'.repeat(2_000)}"}}`, OUTPUT],
  'a variable that doubles': [WIDE + '{{$a := print $a $a}}'.repeat(12), OUTPUT],
  'escapes that double': [`{{"\\""${' | json'.repeat(24)}}}`, OUTPUT],
  'a long separator': [`${WIDE}{{join (print $a $a $a)${' 1'.repeat(900)}}}`, OUTPUT],
  'text in a loop': [`${WIDE}{{range split $a ""}}${'x'.repeat(2_000)}{{end}}`, OUTPUT],
  'nested loops': [`${'{{range $.Service.Labels}}'.repeat(18)}${'{{end}}'.repeat(18)}`, STEPS],
  'a split into many parts': [`${WIDE}{{len (split (print${' $a'.repeat(11)}) "")}}`, STEPS],
  'many actions': ['{{1}}'.repeat(30_000), STEPS],
  'nested blocks': ['{{if 1}}'.repeat(251) + '{{end}}'.repeat(251), /\{\{if\}\}: 251 levels/],
  'else branches': [`{{if 0}}${'{{else if 0}}'.repeat(250)}{{end}}`, /251 levels/],
  parentheses: [`{{${'('.repeat(20_000)}1${')'.repeat(20_000)}}}`, /parentheses: 251 levels/],
  arguments: [`{{print${' 1'.repeat(1_001)}}}`, /print: 1001 is over the limit of 1000 /],
};

for (const [name, [text, message]] of Object.entries(excessive)) {
  test(`a template is refused in a task, a service and a config: ${name}`, () => {
    assert.throws(() => expand(text), refused(message));
    const spec = ContainerSpec.fromPartial({ env: [`A=${text}`] });
    assert.throws(() => refuseNew(templateViolations(spec, service)), refused(message));
    // The labels that it loops over are those of a service that does not exist yet.
    if (name !== 'nested loops') assert.throws(() => checkTemplate(text), refused(message));
  });
}

test('templates at the limits are expanded', () => {
  const { depth, width } = TEMPLATE_LIMITS;
  assert.equal(expand(`{{printf "%${width.max}d" 1}}`).length, width.max);
  const value = `{{${'(print '.repeat(depth.max)}1${')'.repeat(depth.max)}}}`;
  assert.equal(expand('{{if 1}}'.repeat(depth.max) + value + '{{end}}'.repeat(depth.max)), '1');
  const line = `${'x'.repeat(150)}{{index .Service.Labels "a"}}\n`;
  assert.equal(expand(line.repeat(3_000)).length, 152 * 3_000);
});

test('the templates of one task share a budget', () => {
  const entry = 'A={{printf "%10000d" 1}}';
  const specOf = (count: number) => ContainerSpec.fromPartial({ env: Array(count).fill(entry) });
  refuseNew(templateViolations(specOf(100), service));
  assert.throws(() => refuseNew(templateViolations(specOf(2_000), service)), refused(OUTPUT));
});

test('a config is not refused for what only its service can supply', () => {
  checkTemplate('{{secret "a"}} {{index (split (env "B") ":") 1}} {{.Service.Labels.c}}');
});

test('the error for an unclosed action quotes little of a large template', () => {
  for (const unit of ['{{', '{{"', '{{/*']) {
    assert.throws(() => expand(unit.repeat(30_001)), refused(/^.{0,600}$/));
  }
});

test('a comment may hold quotes and braces', () => {
  assert.equal(expand('{{/* a 5" disk }} */}}{{.Task.Slot}} {{- /* ` */ -}} x'), '1x');
});

test('the prototypes of JavaScript are out of reach', () => {
  assert.throws(() => expand('{{.Service.constructor}}'), refused(/no field "constructor"/));
  assert.throws(() => expand('{{toString}}'), refused(/function "toString" not defined/));
  assert.equal(expand('{{index .Service.Labels "constructor"}}'), '');
});

test('no chain of amplifying actions produces more than the limit', () => {
  const action = fc.constantFrom(
    '{{$a := print $a $a $a $a $a $a}}',
    '{{$a := printf "%q%9999s" $a $a}}',
    '{{$a := join (split $a " ") $a}}',
    '{{$a := title (json $a)}}',
    '{{range split $a ""}}{{$a}}{{end}}',
    '{{$a}}',
  );
  const isBounded = (actions: string[]) => {
    try {
      const output = new Template(`{{$a := "a b"}}${actions.join('')}`).render({});
      return output.length <= TEMPLATE_LIMITS.characters.max;
    } catch (error) {
      return error instanceof TemplateError && error.message.includes('over the limit');
    }
  };
  fc.assert(fc.property(fc.array(action), isBounded), { seed: 1, numRuns: 40 });
});
