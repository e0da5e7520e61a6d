import { equal } from "../../support/assert.ts";
import { isSameToken } from "../../../lib/access/token.ts";

Deno.test("isSameToken() accepts only the configured token", () => {
  equal(isSameToken("sekret", "sekret"), true);
  equal(isSameToken("schl\u00fcssel", "schl\u00fcssel"), true);
  for (const wrong of ["", "sekre", "sekret ", "Sekret", "sekretsekret"]) {
    equal(isSameToken(wrong, "sekret"), false, wrong);
  }
});
