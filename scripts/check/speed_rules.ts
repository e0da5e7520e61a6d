/** Finds test code whose result can depend on the machine's speed. The quick tier must not contain any. */
import ts from "typescript";
import { PATIENCE_MS } from "../../tests/lab/waiting.ts";

export type Rule = "sleep" | "clock" | "deadline" | "repeat";

const ADVICE: Readonly<Record<Rule, string>> = {
  sleep: "do not wait for a time: wait for a state with eventually(), or use virtual time",
  clock: "do not read the real time: use virtual time, or count CPU time",
  deadline: "a busy machine can miss this deadline: use PATIENCE_MS",
  repeat: "do not repeat an attempt: remove its race, or poll with eventually()",
};

const SLEEPS = /^(?:sleep|pause|delay|AbortSignal\.timeout|.*\.waitForTimeout)$/;
const TIMERS = /^(?:globalThis\.)?set(?:Timeout|Interval)$/;
const CLOCKS = /^(?:performance|Date)\.now$/;
/** Matches the variable names that retry loops use to count attempts. */
const ATTEMPTS = /\b\w*(?:attempt|retry|retries)\w*\b|\btries\b/i;

/** @returns the value of a numeric literal, or of a numeric constant defined in the same file. */
function numberOf(node: ts.Expression | undefined): number | undefined {
  if (node === undefined) return undefined;
  if (ts.isNumericLiteral(node)) return Number(node.text);
  if (!ts.isIdentifier(node)) return undefined;
  const constants = node.getSourceFile().statements.filter(ts.isVariableStatement)
    .flatMap(({ declarationList }) => declarationList.declarations);
  return numberOf(constants.find(({ name }) => name.getText() === node.text)?.initializer);
}

/** @returns the timeout argument of a call to `eventually` or to a `RunningChild` method. */
function deadlineOf(callee: string, [first, second]: readonly ts.Expression[]): ts.Expression | undefined {
  if (callee.endsWith(".ended")) return first;
  const waitsForText = callee.endsWith(".until") && /^["'`]/.test(first?.getText() ?? "");
  return waitsForText || callee === "eventually" ? second : undefined;
}

/** A timer may wait for the next turn of the event loop, or end a test that hangs. */
function isHarmless(delay: ts.Expression): boolean {
  return numberOf(delay) === 0 || /^(?:\d+ \* )?PATIENCE_MS$/.test(delay.getText());
}

function ruleOfCall({ expression, arguments: args }: ts.CallExpression): Rule | undefined {
  const callee = expression.getText();
  // Calls to lib's `sleep` do not match, because it takes a clock as an additional argument.
  if (SLEEPS.test(callee) && args.length === 1) return "sleep";
  if (TIMERS.test(callee) && args.length > 1 && !isHarmless(args[1]!)) return "sleep";
  if (callee.endsWith(".run") && /(?:^.|&& )sleep \d/.test(args[0]?.getText() ?? "")) return "sleep";
  if (CLOCKS.test(callee)) return "clock";
  return (numberOf(deadlineOf(callee, args)) ?? Infinity) < PATIENCE_MS ? "deadline" : undefined;
}

/** True for a retry loop: one that awaits something, and either counts attempts or has a counter but no condition. */
function repeats(loop: ts.IterationStatement): boolean {
  const body = loop.statement.getText();
  const head = loop.getText().replace(body, "");
  const countsWithoutEnd = ts.isForStatement(loop) && loop.condition === undefined &&
    loop.incrementor !== undefined;
  const isCounted = !ts.isForOfStatement(loop) && ATTEMPTS.test(head);
  return /\bawait\b/.test(body) && (countsWithoutEnd || isCounted);
}

function ruleOf(node: ts.Node): Rule | undefined {
  if (ts.isCallExpression(node)) return ruleOfCall(node);
  if (ts.isImportDeclaration(node) && node.moduleSpecifier.getText().includes("timers/promises")) {
    return "sleep";
  }
  return ts.isIterationStatement(node, false) && repeats(node) ? "repeat" : undefined;
}

export interface Violation {
  readonly rule: Rule;
  /** As `file:line: advice`. */
  readonly text: string;
}

export function violationsIn(file: string, source: string): Violation[] {
  const tree = ts.createSourceFile(file, source, ts.ScriptTarget.Latest, true);
  const found: Violation[] = [];
  const visit = (node: ts.Node) => {
    const rule = ruleOf(node);
    if (rule !== undefined) {
      const { line } = tree.getLineAndCharacterOfPosition(node.getStart());
      found.push({ rule, text: `${file}:${line + 1}: ${ADVICE[rule]}` });
    }
    ts.forEachChild(node, visit);
  };
  visit(tree);
  return found;
}
