/** Builds time zone files (RFC 8536), so that tests need no tzdata. */
import { Buffer } from "node:buffer";

/** A file whose only transition is in 1970. All later times follow `rule`, the POSIX TZ string in its footer. */
export function zoneFile(rule: string): Uint8Array {
  const block = (timeBytes: number) => {
    const header = Buffer.alloc(44);
    header.write("TZif2");
    // The numbers of transitions, of time types, and of bytes in the abbreviations.
    [1, 1, 4].forEach((count, i) => header.writeUInt32BE(count, 32 + 4 * i));
    // The transition's time, the index of its type, and the type's 6 bytes are all 0.
    return [header, Buffer.alloc(timeBytes + 1 + 6), Buffer.from("UTC\0")];
  };
  return Buffer.concat([...block(4), ...block(8), Buffer.from(`\n${rule}\n`)]);
}
