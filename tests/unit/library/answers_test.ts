import { deepEqual } from "../../support/assert.ts";
import { Answers } from "../../../lib/library/answers.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

Deno.test("Answers: with 1024 answers unfinished, the next query is declined with a reason, which is also logged", () => {
  const lines: string[] = [];
  const reasons: string[] = [];
  const logger = { enabled: () => true, log: (_: number, text: string) => void lines.push(text) };
  const answers = new Answers(new FakePlatform().clock, logger);
  answers.add("load", () => new Promise(() => {}));
  const asker = { respond() {}, decline: (reason: string) => void reasons.push(reason) };
  for (let i = 0; i <= 1024; i++) {
    void answers.handle({ name: "load", payload: new Uint8Array(), text: "" }, asker);
  }
  deepEqual(reasons, ["too many queries wait for its handler"]);
  deepEqual(lines, ['library: No answer to the query "load": 1024 other answers are still being prepared']);
});
