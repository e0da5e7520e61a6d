/** Finds and runs the C compiler and binutils for a static build. */
import { BuildError, output } from "../run.ts";
import { type Architecture, ARCHITECTURES, STATIC_TARGETS } from "./architectures.ts";

export class Toolchain {
  private constructor(readonly target: string, readonly architecture: Architecture) {}

  /** @throws {BuildError} if the target is not Linux, or if a package is missing. */
  static async find(target: string): Promise<Toolchain> {
    const architecture = ARCHITECTURES[target];
    if (architecture === undefined) {
      throw new BuildError(
        `--static is only for Linux. Remove it, or use --target ${STATIC_TARGETS.join(" or ")}`,
      );
    }
    const toolchain = new Toolchain(target, architecture);
    await toolchain.library("libc.a").catch((cause) => {
      const packages = target === Deno.build.target ? "gcc libc6-dev" : architecture.crossPackages;
      throw new BuildError(
        `a static build needs Debian's C compiler and static C library. Run 'apt-get install ${packages}'`,
        { cause },
      );
    });
    return toolchain;
  }

  /** @returns the tool's output, untranslated. */
  run(tool: "gcc" | "nm" | "readelf", args: readonly string[], cwd = "/"): Promise<string> {
    return output(cwd, `${this.architecture.triplet}-${tool}`, args, { LC_ALL: "C" });
  }

  /** @returns the path of one of the target's libraries. */
  async library(name: string): Promise<string> {
    const path = (await this.run("gcc", [`-print-file-name=${name}`])).trim();
    // gcc prints the bare name if it finds nothing.
    if (path === name) throw new BuildError(`the C compiler cannot find ${name}. Reinstall its packages`);
    return await Deno.realPath(path);
  }
}
