import ts from 'typescript';

/** These make the command lines of containers, where a shell is the image's own. */
const FOR_CONTAINERS = [
  'common/data/backups/policy.ts',
  'common/workloads/options/hooks.ts',
  'swarmctl/cluster/migrate/back/scripts.ts',
  'swarmctl/compose/load/schema/volume-policies.ts',
  'worker/engine/container/health/rules.ts',
  'worker/runtime/image/archive/changes.ts',
];

const CHILD_PROCESS = /^(node:)?child_process$/;
const SHELL = /^(.*\/)?(ba|da|a|z|k|c|tc|fi)?sh$/;
/** Functions of the C library that hand their text to a shell, as koffi declares them. */
const C_SHELL = /\b(system|popen|wordexp)\s*\(/;
/** Files without any of these words need no parsing. */
const SUSPICIOUS = /child_process|['"`/][a-z]{0,3}sh['"`]|\b(system|popen|wordexp)\s*\(/;

/**
 * The places of a source file where text could reach a shell, as `LINE: what is wrong`. Programs are
 * started with a list of arguments; a shell is started for a constant script only, which gets data as its
 * arguments.
 */
export function shellUses(file: string, text: string): string[] {
  if (!SUSPICIOUS.test(text)) return [];
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const problem = problemOf(node, file);
    if (problem) {
      const { line } = source.getLineAndCharacterOfPosition(node.getStart(source));
      found.push(`${line + 1}: ${problem}`);
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return found;
}

function problemOf(node: ts.Node, file: string): string | undefined {
  if (isShellOption(node)) return 'the option `shell` has a shell read the command';
  if (!ts.isStringLiteralLike(node)) {
    const isTemplate = ts.isTemplateHead(node) && C_SHELL.test(node.text);
    return isTemplate ? 'this function of the C library starts a shell' : undefined;
  }
  if (CHILD_PROCESS.test(node.text)) return importProblem(node);
  if (C_SHELL.test(node.text)) return 'this function of the C library starts a shell';
  const isProgram = SHELL.test(node.text) && isUsed(node) && !hasConstantScript(node);
  if (!isProgram || FOR_CONTAINERS.includes(file)) return undefined;
  return 'a shell is started without a constant script';
}

/** Functions are imported by their names, so that what is used can be seen. */
function importProblem(specifier: ts.StringLiteralLike): string | undefined {
  const statement = specifier.parent;
  const isImport = ts.isImportDeclaration(statement);
  const clause = isImport ? statement.importClause : undefined;
  const names = clause?.namedBindings;
  if (!clause || clause.name || !names || !ts.isNamedImports(names)) {
    return 'functions of child_process are imported by their names';
  }
  const imported = names.elements.map((element) => (element.propertyName ?? element.name).text);
  const shell = imported.find((name) => name === 'exec' || name === 'execSync');
  return shell && `${shell} has a shell read the command`;
}

function isShellOption(node: ts.Node): boolean {
  if (ts.isShorthandPropertyAssignment(node)) return node.name.text === 'shell';
  if (!ts.isPropertyAssignment(node) || node.initializer.kind === ts.SyntaxKind.FalseKeyword) {
    return false;
  }
  const { name } = node;
  return (ts.isIdentifier(name) || ts.isStringLiteralLike(name)) && name.text === 'shell';
}

/** As a word of a command, an argument or a value to be one later; not where it is only compared. */
function isUsed({ parent }: ts.Node): boolean {
  if (ts.isConditionalExpression(parent) || ts.isParenthesizedExpression(parent)) {
    return isUsed(parent);
  }
  // A list of allowed values: `['rr', 'sh'].includes(scheduler)`.
  const outer = parent.parent;
  if (
    ts.isArrayLiteralExpression(parent) &&
    ts.isPropertyAccessExpression(outer) &&
    outer.name.text === 'includes'
  )
    return false;
  return (
    ts.isArrayLiteralExpression(parent) ||
    ts.isCallExpression(parent) ||
    ts.isVariableDeclaration(parent) ||
    ts.isPropertyAssignment(parent)
  );
}

/** `['sh', '-c', 'constant', data]` or `spawn('sh', ['-c', 'constant', data])`. */
function hasConstantScript(shell: ts.StringLiteralLike): boolean {
  const { parent } = shell;
  if (ts.isArrayLiteralExpression(parent)) {
    return isConstantScript(parent.elements.slice(parent.elements.indexOf(shell) + 1));
  }
  if (!ts.isCallExpression(parent)) return false;
  const next = parent.arguments[parent.arguments.indexOf(shell) + 1];
  return next !== undefined && ts.isArrayLiteralExpression(next) && isConstantScript(next.elements);
}

/** Bash takes `--norc` only before `-c`. */
function isConstantScript(words: readonly ts.Expression[]): boolean {
  const texts = words.map((word) => (ts.isStringLiteralLike(word) ? word.text : undefined));
  const [flag, script] = texts[0] === '--norc' ? texts.slice(1) : texts;
  return flag === '-c' && script !== undefined;
}
