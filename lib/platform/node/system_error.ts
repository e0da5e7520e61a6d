/** Converts Node.js system errors to the format that lib/platform/go_errors.ts expects. */

/** Linux's texts, as Go prints them. Those of Node.js differ, and Deno 2.4 has no `util.getSystemErrorMap()`. */
const TEXTS: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  EADDRINUSE: "address already in use",
  EADDRNOTAVAIL: "cannot assign requested address",
  EAFNOSUPPORT: "address family not supported by protocol",
  EBUSY: "device or resource busy",
  ECONNABORTED: "software caused connection abort",
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset by peer",
  EDQUOT: "disk quota exceeded",
  EEXIST: "file exists",
  EHOSTDOWN: "host is down",
  EHOSTUNREACH: "no route to host",
  EINVAL: "invalid argument",
  EIO: "input/output error",
  EISDIR: "is a directory",
  ELOOP: "too many levels of symbolic links",
  EMFILE: "too many open files",
  ENAMETOOLONG: "file name too long",
  ENETDOWN: "network is down",
  ENETUNREACH: "network is unreachable",
  ENOENT: "no such file or directory",
  ENOSPC: "no space left on device",
  ENOTDIR: "not a directory",
  EPERM: "operation not permitted",
  EPIPE: "broken pipe",
  EROFS: "read-only file system",
  ETIMEDOUT: "connection timed out",
};

/**
 * Returns an error with the system's text only: `connect ECONNREFUSED 127.0.0.1:1` becomes `connection refused`. An error
 * with a rare code stays as it is.
 */
export function systemError(cause: unknown): Error {
  const { code } = cause as NodeJS.ErrnoException;
  const text = TEXTS[code ?? ""];
  if (text === undefined) return cause as Error;
  return Object.assign(new Error(text, { cause }), { code });
}
