// Cuts esbuild's flat bundle back into its source files. esbuild has by then resolved re-exports,
// dropped dead code and given every top-level name a unique spelling.

import type { Metafile } from 'esbuild';
import ts from 'typescript';

/** Code that is loaded as a whole. */
export interface Unit {
  readonly name: string;
  readonly statements: string[];
  readonly declared: Set<string>;
  /** The identifiers in its code, including local ones. */
  readonly mentioned: Set<string>;
  readonly reassigned: Set<string>;
  /** Whether a top-level statement declares nothing. */
  hasEffects: boolean;
}

export function splitBundle(code: string, { inputs }: Metafile): Unit[] {
  const bundle = ts.createSourceFile('bundle.js', code, ts.ScriptTarget.Latest);
  const units = new Map<string, Unit>();
  let file = 'esbuild/helpers.js';
  for (const statement of bundle.statements) {
    const start = statement.getStart(bundle);
    // esbuild begins each file's code with a comment that names it.
    for (const [, path = ''] of code.slice(statement.pos, start).matchAll(/^\/\/ (.+)$/gm)) {
      if (path in inputs) file = path;
    }
    const declared = declaredBy(statement);
    const name = unitName(file, inputs[file]?.format, declared);
    const unit = units.get(name) ?? emptyUnit(name);
    units.set(name, unit);
    unit.statements.push(code.slice(start, statement.end));
    unit.hasEffects ||= declared.length === 0;
    for (const each of declared) unit.declared.add(each);
    collectIdentifiers(statement, unit);
  }
  return [...units.values()];
}

function unitName(file: string, format: string | undefined, [first]: readonly string[]): string {
  const path = file.replace(/\.ts$/, '.js');
  // A node uses few of the messages of most proto files.
  const message = file.startsWith('proto/gen/') && /^(?:createBase)?([A-Z].*)/.exec(first ?? '');
  if (message) return `${path}#${message[1]}`;
  // A library's ES modules may rely on their order of evaluation. Its CommonJS files keep theirs.
  const library = /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0];
  return library && format === 'esm' ? library : path;
}

function emptyUnit(name: string): Unit {
  const [declared, mentioned, reassigned] = [
    new Set<string>(),
    new Set<string>(),
    new Set<string>(),
  ];
  return { name, statements: [], declared, mentioned, reassigned, hasEffects: false };
}

function declaredBy(statement: ts.Statement): string[] {
  if (ts.isImportDeclaration(statement)) {
    throw new Error(`cannot bundle ${(statement.moduleSpecifier as ts.StringLiteral).text}`);
  }
  if (ts.isVariableStatement(statement)) {
    return statement.declarationList.declarations.flatMap(({ name }) => boundBy(name));
  }
  const isNamed = ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement);
  return isNamed && statement.name ? [statement.name.text] : [];
}

function boundBy(pattern: ts.BindingName): string[] {
  if (ts.isIdentifier(pattern)) return [pattern.text];
  return pattern.elements.flatMap((each) => (ts.isBindingElement(each) ? boundBy(each.name) : []));
}

function collectIdentifiers(node: ts.Node, unit: Unit): void {
  const target = assignmentTarget(node);
  if (target) addTargets(target, unit.reassigned);
  // `name` is a property or a declaration, except in `{ name }`.
  const own = ts.isShorthandPropertyAssignment(node)
    ? undefined
    : (node as ts.NamedDeclaration).name;
  ts.forEachChild(node, (child) => {
    if (!ts.isIdentifier(child)) collectIdentifiers(child, unit);
    else if (child !== own) unit.mentioned.add(child.text);
  });
}

function assignmentTarget(node: ts.Node): ts.Node | undefined {
  const { FirstAssignment, LastAssignment, PlusPlusToken, MinusMinusToken } = ts.SyntaxKind;
  if (ts.isBinaryExpression(node)) {
    const { kind } = node.operatorToken;
    return kind >= FirstAssignment && kind <= LastAssignment ? node.left : undefined;
  }
  if (!ts.isPrefixUnaryExpression(node) && !ts.isPostfixUnaryExpression(node)) return undefined;
  return [PlusPlusToken, MinusMinusToken].includes(node.operator) ? node.operand : undefined;
}

/** The variables that an assignment to `target` changes, also by destructuring. */
function addTargets(target: ts.Node, names: Set<string>): void {
  if (ts.isIdentifier(target)) names.add(target.text);
  else if (!ts.isPropertyAccessExpression(target) && !ts.isElementAccessExpression(target)) {
    ts.forEachChild(target, (child) => addTargets(child, names));
  }
}
