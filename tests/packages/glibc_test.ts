/** The system libraries that the executable needs. */
import { runCommand } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { match } from "../support/assert.ts";
import { inFolder } from "../support/installation.ts";
import { CAN_MOUNT } from "../support/namespaces.ts";

/**
 * Copies the executable `$0`, its loader and its libraries into the working directory, and runs it with that as the
 * root. The libraries go into /lib, because the loader finds a directory such as a newer GCC's only through its cache.
 */
const SCRIPT = `
  mkdir lib
  cp --dereference $(ldd "$0" | awk '$2 == "=>" { print $3 }') lib
  cp --parents --dereference $(ldd "$0" | awk '$1 ~ "^/" { print $1 }') .
  cp "$0" serf
  mkdir proc
  mount -t proc proc proc
  exec chroot . /serf version`;

Deno.test({
  name: "the executable runs with the files of glibc that ldd lists, and no others, as on Alpine",
  ignore: OURS === undefined || !CAN_MOUNT,
  fn: () =>
    inFolder(async (cwd) => {
      const args = ["--mount", "/bin/sh", "-ec", SCRIPT, OURS!];
      const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
      const { stdout, stderr } = await runCommand("/usr/bin/unshare", args, { cwd, env });
      match(stdout, /Agent Protocol: 5/, stderr);
    }),
});
