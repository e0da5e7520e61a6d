/**
 * Finds JavaScript built-ins that the library uses but Node.js 20.15 lacks, such as iterator helpers. `deno check`
 * accepts them, because Deno's types always include the newest standard.
 */
import { relative } from "node:path";
import ts from "typescript";

/** Matches TypeScript's lib files for standards newer than ES2023. Node.js 20 supports all of ES2023. */
const NEWER_STANDARD = /\/lib\.es(?:next|202[4-9]|20[3-9]\d)\b[^/]*$/;

/** The features from newer standards that Node.js 20.15 does support. */
const PRESENT = new Set(["dispose", "asyncDispose", "isWellFormed", "toWellFormed"]);

const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.ESNext,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  types: [],
  strict: true,
};

/**
 * @param root the project's directory.
 * @param entries the entry points relative to `root`, without the `.ts` extension.
 * @returns `file:line: name` for each use in a file that the entries can load.
 */
export function findMissingFunctions(root: string, entries: readonly string[]): string[] {
  const paths = entries.map((entry) => `${root}/${entry}.ts`);
  const program = ts.createProgram(paths, OPTIONS);
  const checker = program.getTypeChecker();
  const files = new Set(paths.map((path) => program.getSourceFile(path)!));
  const uses: string[] = [];
  for (const file of files) { // also visits the files that the loop adds
    for (const node of runtimeNodes(file)) {
      const loaded = loadedFile(node, checker);
      if (loaded !== undefined) files.add(loaded);
      if (!ts.isIdentifier(node) || !isMissing(node, checker)) continue;
      const { line } = file.getLineAndCharacterOfPosition(node.getStart());
      uses.push(`${relative(root, file.fileName)}:${line + 1}: ${node.text}`);
    }
  }
  return uses;
}

/** Lists a node and its descendants, skipping types and type-only imports and exports. */
function runtimeNodes(node: ts.Node, found: ts.Node[] = []): ts.Node[] {
  const isTypeImport = ts.isImportDeclaration(node) && node.importClause?.isTypeOnly;
  const isTypeExport = ts.isExportDeclaration(node) && node.isTypeOnly;
  if (isTypeImport || isTypeExport || ts.isPartOfTypeNode(node)) return found;
  found.push(node);
  node.forEachChild((child) => void runtimeNodes(child, found));
  return found;
}

/** @returns the file that `node` names, if it is the path in an import or an export. */
function loadedFile(node: ts.Node, checker: ts.TypeChecker): ts.SourceFile | undefined {
  return ts.isStringLiteral(node)
    ? checker.getSymbolAtLocation(node)?.declarations?.find(ts.isSourceFile)
    : undefined;
}

function isMissing(name: ts.Identifier, checker: ts.TypeChecker): boolean {
  const declarations = symbolOf(name, checker)?.declarations ?? [];
  // `Iterator` is an old type, but a new value.
  const values = declarations.filter((each) => !ts.isInterfaceDeclaration(each));
  return values.length > 0 && !PRESENT.has(name.text) &&
    values.every((each) => NEWER_STANDARD.test(each.getSourceFile().fileName));
}

/** Resolves an identifier. For `const { groupBy } = Map`, returns the property instead of the new variable. */
function symbolOf(name: ts.Identifier, checker: ts.TypeChecker): ts.Symbol | undefined {
  const { parent } = name;
  const isUnpacked = ts.isBindingElement(parent) && (parent.propertyName ?? parent.name) === name;
  return isUnpacked
    ? checker.getTypeAtLocation(parent.parent).getProperty(name.text)
    : checker.getSymbolAtLocation(name);
}
