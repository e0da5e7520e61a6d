/** Describes the types that a library exports as a list of facts, so that two versions can be compared. */
import ts from "typescript";
import { LIBRARY, writeDeclarations } from "../../scripts/build/declarations.ts";

/** The facts of a type below an export are listed down to this depth. Types can contain themselves. */
const DEPTH_MAX = 6;

/**
 * Lists facts such as `mod.Member.emit(0): string`. An added export, property, optional parameter or member of a union
 * only adds facts. A removed or changed one removes a fact, and so does a new argument or option that is required.
 *
 * @param root the directory with the library's sources.
 */
export async function librarySurface(root: string, entries: readonly string[] = LIBRARY): Promise<string[]> {
  const directory = await Deno.makeTempDir();
  try {
    await writeDeclarations(root, directory, entries);
    const pathOf = (entry: string) => `${directory}/${entry}.d.ts`;
    const program = ts.createProgram(entries.map(pathOf), {
      strict: true,
      lib: ["lib.esnext.d.ts", "lib.dom.d.ts"],
    });
    const surface = new Surface(program);
    for (const entry of entries) surface.addModule(entry, program.getSourceFile(pathOf(entry))!);
    return [...surface.facts];
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

class Surface {
  readonly facts = new Set<string>();
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;

  constructor(program: ts.Program) {
    this.#program = program;
    this.#checker = program.getTypeChecker();
  }

  addModule(entry: string, file: ts.SourceFile): void {
    const checker = this.#checker;
    for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(file)!)) {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      const path = `${entry}.${exported.name}`;
      if (symbol.flags & ts.SymbolFlags.Type) this.#add(path, checker.getDeclaredTypeOfSymbol(symbol), 0);
      if (symbol.flags & ts.SymbolFlags.Value) {
        this.#add(`typeof ${path}`, checker.getTypeOfSymbol(symbol), 0);
      }
    }
  }

  #add(path: string, type: ts.Type, depth: number): void {
    if (depth > DEPTH_MAX) return;
    if (type.isUnionOrIntersection()) return type.types.forEach((each) => this.#add(path, each, depth));
    if (!(type.flags & ts.TypeFlags.Object)) {
      return void this.facts.add(`${path}: ${this.#checker.typeToString(type)}`);
    }
    // An object type can stand for `number`, as in CallOptionsOrIndex.
    if (
      type.getProperty("toFixed") && this.#checker.isTypeAssignableTo(this.#checker.getNumberType(), type)
    ) {
      this.facts.add(`${path}: number`);
    }
    if (!this.#isBuiltIn(type)) return this.#addObject(path, type, depth + 1);
    const name = `${path}: ${type.symbol.name}`;
    this.facts.add(name);
    const parts = type.aliasTypeArguments ?? (type as ts.TypeReference).typeArguments ?? [];
    parts.forEach((part, index) => this.#add(`${name}<${index}>`, part, depth + 1));
  }

  #addObject(path: string, type: ts.Type, depth: number): void {
    const properties = type.getProperties().filter(({ name }) => !/^(?:#|prototype$)/.test(name));
    for (const property of properties) {
      // The name of a property such as `Symbol.asyncDispose` ends with a number that differs between programs.
      this.#add(
        `${path}.${property.name.replace(/@\d+$/, "")}`,
        this.#checker.getTypeOfSymbol(property),
        depth,
      );
    }
    for (const { type: value } of this.#checker.getIndexInfosOfType(type)) {
      this.#add(`${path}[]`, value, depth);
    }
    if (path.endsWith("Options")) {
      const required = properties.filter(({ flags }) => !(flags & ts.SymbolFlags.Optional));
      this.facts.add(`${path} requires [${required.map(({ name }) => name).sort()}]`);
    }
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      this.#addSignature(path, signature, depth);
    }
  }

  #addSignature(path: string, signature: ts.Signature, depth: number): void {
    const { parameters } = signature;
    const isOptional = ({ valueDeclaration }: ts.Symbol) =>
      this.#checker.isOptionalParameter(valueDeclaration as ts.ParameterDeclaration);
    for (
      let count = parameters.findLastIndex((each) => !isOptional(each)) + 1;
      count <= parameters.length;
      count++
    ) {
      this.facts.add(`${path} takes ${count} arguments`);
    }
    parameters.forEach((each, index) =>
      this.#add(`${path}(${index})`, this.#checker.getTypeOfSymbol(each), depth)
    );
    this.#add(`${path}()`, signature.getReturnType(), depth);
  }

  /** True for a class or an interface of the language, such as `Promise`. */
  #isBuiltIn({ symbol }: ts.Type): boolean {
    if (symbol === undefined || !(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) {
      return false;
    }
    return this.#program.isSourceFileDefaultLibrary(symbol.declarations![0]!.getSourceFile());
  }
}
