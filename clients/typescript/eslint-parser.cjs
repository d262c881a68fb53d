// Lets ESLint read TypeScript, for which Debian has no parser. Types become blanks, so all positions stay the same.
const espree = require("espree");
const ts = require("typescript");

/** Returns the ranges of a node that are not JavaScript. Syntax that is missing here causes a parse error. */
function typeRanges(node, source) {
  const isAmbient = node.modifiers?.some((modifier) => modifier.kind === ts.SyntaxKind.DeclareKeyword);
  const isType = ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node);
  const isTypeOnly = node.isTypeOnly || node.importClause?.isTypeOnly || node.kind === ts.SyntaxKind.ReadonlyKeyword;
  const isOverload = ts.isMethodDeclaration(node) && !node.body;
  if (isAmbient || isType || isTypeOnly || isOverload) return [[node.getStart(), node.end]];
  if (ts.isAsExpression(node)) return [[node.expression.end, node.end]];
  const ranges = node.type ? [[node.type.pos - 1, node.type.end]] : [];
  if (node.questionToken && !ts.isConditionalExpression(node)) {
    ranges.push([node.questionToken.pos, node.questionToken.end]);
  }
  const generics = node.typeParameters ?? node.typeArguments;
  if (generics) ranges.push([generics.pos - 1, source.indexOf(">", generics.end) + 1]);
  return ranges;
}

exports.parse = (source, options) => {
  const characters = source.split("");
  const visit = (node) => {
    for (const [start, end] of typeRanges(node, source)) {
      for (let index = start; index < end; index++) if (source[index] !== "\n") characters[index] = " ";
    }
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(options.filePath, source, ts.ScriptTarget.Latest, true));
  return espree.parse(characters.join(""), { ...options, ecmaVersion: 2022 });
};
