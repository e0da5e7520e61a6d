/** The recipe of docs/install.md. Debian's musl and BusyBox take the place of Alpine's image. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS, STATIC } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { inFolder, shell } from "../support/installation.ts";
import { addBase, BASE, build, buildOurs, Container } from "./container.ts";
import { downloadPackage } from "./downloads.ts";

const MAKE_ROOT = `
  mkdir -p root/bin root/lib root/etc root/tmp config
  for package in *.deb; do dpkg-deb --extract "$package" unpacked; done
  cp $(find unpacked -path '*/bin/busybox') root/bin/
  cp $(find unpacked -name libc.so) root/lib/ld-musl-x86_64.so.1
  for name in sh env grep sleep cat find; do ln -s busybox root/bin/$name; done`;
/** The first agent is the name server of the second. */
const FIRST = { node_name: "first", dns_addr: "127.0.0.1:53", event_handlers: ["query:echo=cat"] };
const SECOND = "-rpc-addr=127.0.0.1:7374";

/** Each function prepares the build context, and returns the Dockerfile. */
const VARIANTS = {
  async static(folder: string, recipe: string) {
    await shell(folder, `install -D ${STATIC} context/serf`);
    return recipe;
  },
  async dynamic(folder: string, recipe: string) {
    await buildOurs(folder, "serf-files", "--target=files");
    return recipe.replace(/^COPY .*/m, "COPY --from=serf-files / /");
  },
};

for (const [kind, prepare] of Object.entries(VARIANTS)) {
  Deno.test({
    name: `in an image with musl and BusyBox, a ${kind} agent resolves a name, joins and runs a handler`,
    ignore: OURS === undefined || STATIC === undefined || BASE === undefined,
    fn: () =>
      inFolder(async (folder) => {
        for (const name of ["musl", "busybox-static"]) await downloadPackage(name, `${folder}/${name}.deb`);
        await shell(folder, MAKE_ROOT);
        await addBase(folder, "alpine", `${folder}/root`);
        const recipe = codeBlocks(await readDocument("docs/install.md")).find(({ language }) =>
          language === "dockerfile"
        )!;
        await Deno.writeTextFile(`${folder}/context/Dockerfile`, await prepare(folder, recipe.text));
        await Deno.writeTextFile(`${folder}/config/serf.json`, JSON.stringify(FIRST));
        await using container = await Container.start(await build(folder, "own"), `${folder}/config`);
        equal(await container.run("find /lib /usr /etc -name '*nss*'"), "");
        await container.run(`echo nameserver 127.0.0.1 >/etc/resolv.conf
        serf agent -node=second -bind=10.0.0.1:7947 ${SECOND} -join=first.node.serf:7946 >/tmp/log 2>&1 &`);
        await eventually(
          "the join",
          PATIENCE_MS,
          () => container.succeeds(`serf members ${SECOND} | grep first`),
        );
        match(
          await container.run(`serf query ${SECOND} -timeout=1m echo hello`),
          /Response from 'first': hello/,
        );
      }),
  });
}
