/** Decodes small text files, allowing for the byte order marks and line endings that different editors write. */
import { decodeFileText } from "../base/file_text.ts";
import { AppError } from "./app.ts";

/** Linux's size limit for a single argument or environment variable. */
export const TEXT_BYTES_MAX = 128 * 1024;

/** @throws {AppError} */
export function checkTextSize(file: string, bytes: number): void {
  if (bytes <= TEXT_BYTES_MAX) return;
  throw new AppError(`${file} is longer than ${TEXT_BYTES_MAX / 1024} KiB. Shorten it`);
}

/** @returns the text with LF line endings and no byte order mark. @throws {AppError} */
export function decodeSavedText(file: string, bytes: Uint8Array): string {
  const text = decodeFileText(bytes).replace(/\r\n?/g, "\n");
  const faultAt = text.search(/[\0\ufffd]/);
  if (faultAt >= 0) throw lineError(file, text, faultAt, "not valid text. Save the file as UTF-8");
  return text;
}

/** The message never quotes the line, which may contain a secret. @param index an offset into `text`. */
export function lineError(file: string, text: string, index: number, fault: string): AppError {
  return new AppError(`${file}, line ${lineAt(text, index)}: ${fault}`);
}

export function lineAt(text: string, index: number): number {
  return text.slice(0, index).split("\n").length;
}
