/** The error messages are those of HashiCorp's agent 0.9.4 for the same files. */
import { deepEqual, equal, rejects, throws } from "../../support/assert.ts";
import { readKeyringFile, writeKeyringFile } from "../../../lib/agent/keyring_file.ts";
import { isKeyLength } from "../../../lib/memberlist/network/keyring.ts";
import {
  checkTagsLength,
  encodeTagsFile,
  readTagsFile,
  writeTagsFile,
} from "../../../lib/agent/tags_file.ts";
import { FakeFiles } from "../../support/fakes/platform.ts";

const KEY16 = "AAECAwQFBgcICQoLDA0ODw==";
const KEY24 = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYX";

Deno.test("readTagsFile() reads tags; null means no tags", () => {
  const cases: readonly (readonly [json: string, tags: [string, string][]])[] = [
    ['{"a":"b","c":"d"}', [["a", "b"], ["c", "d"]]],
    ['{"a":null}', [["a", ""]]],
    ["null", []],
    ["{}", []],
  ];
  for (const [json, tags] of cases) {
    deepEqual([...readTagsFile("/t", new FakeFiles({ "/t": json }))!], tags, json);
  }
  equal(readTagsFile("/t", new FakeFiles()), undefined);
});

const QUOTE_A = 'into Go value of type string. Put the value of the tag "a" in double quotes';
const NESTED_A =
  'into Go value of type string. The value of the tag "a" cannot be nested. Write the file as {"NAME": "VALUE"}';

Deno.test("readTagsFile() rejects an invalid file with the cause", () => {
  const cases: readonly (readonly [json: string, cause: string])[] = [
    ['{"a":"b"} x', "invalid character 'x' after top-level value (line 1)"],
    ["", "unexpected end of JSON input (the file is empty)"],
    [
      '{"a":"b",\n}',
      "invalid character '}' looking for beginning of object key string " +
      "(line 1: remove the trailing comma)",
    ],
    ["[]", "json: cannot unmarshal array into Go value of type map[string]string"],
    ['"x"', "json: cannot unmarshal string into Go value of type map[string]string"],
    ["3", "json: cannot unmarshal number into Go value of type map[string]string"],
    ['{"b":"1","a":1}', `json: cannot unmarshal number ${QUOTE_A}`],
    ['{"a":true}', `json: cannot unmarshal bool ${QUOTE_A}`],
    ['{"a":["x"]}', `json: cannot unmarshal array ${NESTED_A}`],
    ['{"a":{"x":1}}', `json: cannot unmarshal object ${NESTED_A}`],
    [
      '{"a\\n":1}',
      'json: cannot unmarshal number into Go value of type string. Put the value of the tag "a\\n" in double quotes',
    ],
    [
      "{\u201ca\u201d: \u201cb\u201d}",
      `invalid character '\xe2' looking for beginning of object key string (line 1). Use straight double quotes (")`,
    ],
    [
      '{"a":"b"\n"c":"d"}',
      `invalid character '"' after object key:value pair (line 2). Add a comma before it`,
    ],
  ];
  for (const [json, cause] of cases) {
    const message = `Failed to decode tags file: ${cause}`;
    throws(() => readTagsFile("/t", new FakeFiles({ "/t": json })), { message }, json);
  }
  throws(() => readTagsFile("/d", new FakeFiles({ "/d/x": "" })), {
    message: "Failed to read tags file: read /d: is a directory",
  });
});

Deno.test("writeTagsFile() writes the format of the Go agents", async () => {
  const files = new FakeFiles();
  await writeTagsFile("/t", new Map([["z", "9"], ["b", '"<&>\u00e9\u2028']]), files);
  deepEqual(files.writes, [{
    path: "/t",
    text: '{\n  "b": "\\"\\u003c\\u0026\\u003e\u00e9\\u2028",\n  "z": "9"\n}',
    mode: 0o600,
  }]);
  equal(encodeTagsFile(new Map()), "{}");
  deepEqual([...readTagsFile("/t", files)!], [["b", '"<&>\u00e9\u2028'], ["z", "9"]]);
  files.unwritable.set("/t", "is a directory");
  await rejects(() => writeTagsFile("/t", new Map(), files), {
    message: "Failed to write tags file: open /t: is a directory",
  });
});

Deno.test("checkTagsLength() accepts at most 512 bytes of encoded tags", () => {
  // The encoded tags are 7 bytes longer than the value: ff, the map header, "k" (2 bytes), the raw16 header (3 bytes).
  const ofLength = (key: string, length: number) => new Map([[key, "x".repeat(length)]]);
  const fault = { name: "SizeLimitError", message: "Encoded length of tags exceeds limit of 512 bytes" };
  checkTagsLength(ofLength("k", 505), 5);
  throws(() => checkTagsLength(ofLength("k", 506), 5), fault);
  // Protocol 2 sends only the value of the tag `role`.
  checkTagsLength(ofLength("role", 512), 2);
  throws(() => checkTagsLength(ofLength("role", 513), 2), fault);
  checkTagsLength(ofLength("k", 5000), 2);
});

Deno.test("readKeyringFile() returns the keys, the primary key first", () => {
  const keys = readKeyringFile("/k", new FakeFiles({ "/k": `["${KEY24}","${KEY16}"]` }));
  deepEqual(keys.map((key) => key.length), [24, 16]);
  deepEqual([...keys[1]!], Array.from({ length: 16 }, (_, i) => i));
});

Deno.test("readKeyringFile() rejects an invalid file with the cause", () => {
  const size = "Failed to restore keyring: key size must be 16, 24 or 32 bytes";
  const cases: readonly (readonly [json: string, message: string])[] = [
    ["[]", "Keyring file contains no keys"],
    ["null", "Keyring file contains no keys"],
    ["{}", "Failed to decode keyring file: json: cannot unmarshal object into Go value of type []string"],
    ["", "Failed to decode keyring file: unexpected end of JSON input (the file is empty)"],
    [KEY16, 'Failed to decode keyring file: it has only a key. Write it as a list: ["KEY"]'],
    ["[1]", "Failed to decode keyring file: json: cannot unmarshal number into Go value of type string"],
    [
      '["!!"]',
      "Failed to decode key from keyring: illegal base64 data at input byte 0. Correct key 1 in the list",
    ],
    [
      `["${KEY16}","${KEY24}","${KEY16} "]`,
      "Failed to decode key from keyring: illegal base64 data at input byte 24. Correct key 3 in the list",
    ],
    [
      `[\n\u201c${KEY16}\u201d]`,
      `Failed to decode keyring file: invalid character '\xe2' looking for beginning of value (line 2). ` +
      'Use straight double quotes (")',
    ],
    ['["AAAA"]', `${size}. Correct key 1 in the list`],
    ['[""]', "Failed to restore keyring: Empty primary key not allowed"],
    ["[null]", "Failed to restore keyring: Empty primary key not allowed"],
    [`["${KEY16}","AAAA"]`, `${size}. Correct key 2 in the list`],
    [`["${KEY16}",null]`, `${size}. Correct key 2 in the list`],
  ];
  for (const [json, message] of cases) {
    throws(() => readKeyringFile("/k", new FakeFiles({ "/k": json })), { message }, json);
  }
  throws(() => readKeyringFile("/k", new FakeFiles()), { message: "stat /k: no such file or directory" });
  throws(() => readKeyringFile("/d", new FakeFiles({ "/d/x": "" })), {
    message: "Failed to read keyring file: read /d: is a directory",
  });
});

Deno.test("writeKeyringFile() writes the format of the Go agents, readable for the owner only", async () => {
  const files = new FakeFiles();
  const keys = [24, 16].map((length) => Uint8Array.from({ length }, (_, i) => i));
  await writeKeyringFile("/k", keys, files);
  deepEqual(files.writes, [{ path: "/k", text: `[\n  "${KEY24}",\n  "${KEY16}"\n]`, mode: 0o600 }]);
  deepEqual(readKeyringFile("/k", files), keys);
  files.unwritable.set("/k", "is a directory");
  await rejects(() => writeKeyringFile("/k", keys, files), {
    message: "Failed to write keyring file: open /k: is a directory",
  });
});

Deno.test("isKeyLength() accepts the three lengths of AES keys", () => {
  deepEqual(Array.from({ length: 70 }, (_, length) => length).filter(isKeyLength), [16, 24, 32]);
});
