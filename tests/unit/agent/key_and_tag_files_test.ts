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

const TAGS_FORM = 'Write the file as JSON, in the form {"NAME": "VALUE"}';
const KEYS_FORM = 'Write the file as JSON, in the form ["KEY"]';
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
    ["[]", `json: cannot unmarshal array into Go value of type map[string]string. ${TAGS_FORM}`],
    ['"x"', `json: cannot unmarshal string into Go value of type map[string]string. ${TAGS_FORM}`],
    ["3", `json: cannot unmarshal number into Go value of type map[string]string. ${TAGS_FORM}`],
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

/** Returns what follows the line number in the error about a file with invalid syntax. */
function adviceOn(read: (path: string, files: FakeFiles) => unknown, text: string): string | undefined {
  try {
    read("/f", new FakeFiles({ "/f": text }));
  } catch (error) {
    return /\(line \d+\)(?:\. )?(.*)$/.exec((error as Error).message)?.[1];
  }
}

const READERS = [
  [readTagsFile, TAGS_FORM, '{\n  "a": "b"\n}'],
  [readKeyringFile, KEYS_FORM, `[\n  "${KEY16}"\n]`],
] as const;

Deno.test("the error about a tags or keyring file that is not JSON shows the form that the file needs", () => {
  for (const [read, form, json] of READERS) {
    const texts = [
      "tier=web\n",
      "Tier: web\n",
      "name=web\n",
      "# Tags\n\nfleet=a\n",
      "- web\n",
      '"a": "b"',
      `${KEY16}\n${KEY24}\n`,
      `\`\`\`json\n${json}\n\`\`\`\n`,
      `'${json}'`,
    ];
    for (const text of texts) equal(adviceOn(read, text), form, text);
  }
  equal(adviceOn(readTagsFile, "[tags]\ntier=web\n"), TAGS_FORM);
  equal(adviceOn(readKeyringFile, `{${KEY16}}`), KEYS_FORM);
});

Deno.test("zero bytes in a tags or keyring file are blamed on UTF-16 only if the file is in UTF-16", () => {
  for (const [read, form, json] of READERS) {
    for (const text of ["\0", "\0".repeat(64), json.slice(0, 1) + "\0".repeat(64), `${json}\0\0\0\0`]) {
      const advice = `The file contains zero bytes, so it may be damaged. ${form}`;
      equal(adviceOn(read, text), advice, JSON.stringify(text));
    }
    for (const text of [json.replace(/./gs, "$&\0"), json.replace(/./gs, "\0$&")]) {
      equal(adviceOn(read, text), "The file seems to be in UTF-16. Save it as UTF-8", JSON.stringify(text));
    }
  }
});

Deno.test("the error about a tags or keyring file names no-break spaces, unless they are inside a string", () => {
  const advice = "Replace the no-break spaces or other special spaces with ordinary spaces";
  for (const [read, , json] of READERS) {
    for (const space of "\u00a0\u202f\u2003\u3000\u200b") {
      for (const text of [json.replaceAll(" ", space), space + json, json + space]) {
        equal(adviceOn(read, text), advice, JSON.stringify(text));
      }
    }
    // This is how a no-break space in Windows-1252 is decoded.
    equal(adviceOn(read, json.replaceAll(" ", "\ufffd")), "Save the file as UTF-8");
  }
  equal(adviceOn(readTagsFile, '{"a":"\u00a0", b:"c"}'), "Put the key in double quotes");
});

Deno.test("a typo in a tags or keyring file gets advice about the typo", () => {
  const cases = [
    ['{"a": True}', "Write true and false in lowercase, and put strings in double quotes"],
    ['\r\n {a: "b"}', "Put the key in double quotes"],
    ['# Tags\n# of this host\n{"a": "b"}', "JSON does not allow comments: remove the comment"],
    ['// Tags\n{"a": "b"}', "Put strings in double quotes. JSON does not allow comments"],
    ['/* Tags\n */ {"a": "b"}', "Put strings in double quotes. JSON does not allow comments"],
    ['{"a": "b"}\n```', ""],
  ] as const;
  for (const [text, advice] of cases) equal(adviceOn(readTagsFile, text), advice, text);
  equal(adviceOn(readKeyringFile, `["${KEY16}" "${KEY24}"]`), "Add a comma before it");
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
    [
      "{}",
      `Failed to decode keyring file: json: cannot unmarshal object into Go value of type []string. ${KEYS_FORM}`,
    ],
    ["", "Failed to decode keyring file: unexpected end of JSON input (the file is empty)"],
    [KEY16, 'Failed to decode keyring file: it has only a key. Write it as a list: ["KEY"]'],
    [
      "[1]",
      `Failed to decode keyring file: json: cannot unmarshal number into Go value of type string. ${KEYS_FORM}`,
    ],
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
