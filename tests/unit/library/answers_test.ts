import { deepEqual, equal } from "../../support/assert.ts";
import { Answers } from "../../../lib/library/answers.ts";
import { FakePlatform } from "../agent/fake_platform.ts";

Deno.test("Answers: if a program never finishes its answers, the log says why further queries get none", () => {
  const lines: string[] = [];
  const logger = { enabled: () => true, log: (_: number, text: string) => void lines.push(text) };
  const answers = new Answers(new FakePlatform().clock, logger);
  answers.add("load", () => new Promise(() => {}));
  while (answers.accepts("load") && lines.length === 0) {
    void answers.prepare({ name: "load", payload: new Uint8Array(), text: "" }, () => {});
  }
  equal(answers.accepts("other"), false);
  deepEqual(lines, ['library: No answer to the query "load": 1024 other answers are still being prepared']);
});
