import { deepEqual, equal } from "../../support/assert.ts";
import { errorText } from "../../../lib/base/error_text.ts";
import { JoinError, joinErrorText, TransportError } from "../../../lib/base/errors.ts";

Deno.test("joinErrorText() prints the number of errors, an indented bullet for each, and a blank line", () => {
  const cause = new Error("x");
  equal(joinErrorText([{ text: "one", cause }]), "1 error occurred:\n\t* one\n\n");
  equal(
    new JoinError([{ text: "a", cause }, { text: "b", cause }]).message,
    "2 errors occurred:\n\t* a\n\t* b\n\n",
  );
});

Deno.test("joinErrorText() escapes newlines in an error message, because a peer can send them", () => {
  const text = "Failed to join a: remote error: x\nSuccessfully joined\x1b[2K";
  equal(
    joinErrorText([{ text, cause: new Error("x") }]),
    "1 error occurred:\n\t* Failed to join a: remote error: x\\nSuccessfully joined\\x1b[2K\n\n",
  );
});

Deno.test("TransportError.remote is false only for local errors", () => {
  equal(new TransportError("refused", "").remote, true);
  equal(new TransportError("local", "").remote, false);
});

Deno.test("errorText() returns the message of any thrown value, and never an empty string", () => {
  deepEqual([new Error("no"), "text", 7, new Error("")].map(errorText), ["no", "text", "7", "unknown error"]);
});
