/** The Linux targets that can be linked statically. The numbers come from each architecture's ELF ABI. */
import { ARM64_LINUX, X64_LINUX } from "../../targets.ts";

export interface Architecture {
  /** The prefix of Debian's compiler and binutils, as in `aarch64-linux-gnu-gcc`. */
  readonly triplet: string;
  /** The Debian packages for building on another architecture. */
  readonly crossPackages: string;
  /** The file name of the dynamic loader. */
  readonly loader: string;
  /** The value of `e_machine`. */
  readonly machine: number;
  /** The relocation type for "load address plus addend". */
  readonly relativeType: number;
  /** The relocation types for "symbol plus addend": an absolute word, `GLOB_DAT` and `JUMP_SLOT`. */
  readonly symbolTypes: readonly number[];
  /** Which side of the thread pointer has the thread-local storage (TLS). */
  readonly tlsSide: "below" | "above";
}

export const ARCHITECTURES: Readonly<Record<string, Architecture>> = {
  [X64_LINUX]: {
    triplet: "x86_64-linux-gnu",
    crossPackages: "gcc-x86-64-linux-gnu libc6-dev-amd64-cross",
    loader: "ld-linux-x86-64.so.2",
    machine: 62,
    relativeType: 8,
    symbolTypes: [1, 6, 7],
    tlsSide: "below",
  },
  [ARM64_LINUX]: {
    triplet: "aarch64-linux-gnu",
    crossPackages: "gcc-aarch64-linux-gnu libc6-dev-arm64-cross",
    loader: "ld-linux-aarch64.so.1",
    machine: 183,
    relativeType: 1027,
    symbolTypes: [257, 1025, 1026],
    tlsSide: "above",
  },
};

export const STATIC_TARGETS: readonly string[] = Object.keys(ARCHITECTURES);
