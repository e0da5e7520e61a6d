/** Rolling back to a version whose signature the host no longer accepts, with the real `ssh-keygen`. */
import { testOurs } from "../lab/binaries.ts";
import { match, ok } from "../support/assert.ts";
import { signingShell, startSigningHost } from "../support/signing_host.ts";
import { withWebFarm } from "../support/web_farm.ts";

const NEW_KEY = 'echo "release $(cat other.pub)" >signers';
const V2 = "echo new >app; echo v2 | sha256sum - app .env >serf.sig; sign other";

testOurs(
  "e2e: a rollback rejected because its signing key was removed does not block later rollouts",
  () =>
    withWebFarm("127.0.233", async (farm) => {
      const agent = await startSigningHost(farm);
      const shell = (line: string) => signingShell(farm, agent, `${NEW_KEY}; ${line}`);
      await signingShell(farm, agent, "roll -retain $all shop v1");
      await shell(`${V2}; roll -retain $all shop v2`);

      match(
        await shell('"$SERF" rollback shop'),
        /^The rollback changed nothing\. To go back, sign v1 .* -file=serf\.sig$/m,
      );
      const screens = await shell('"$SERF" deployed -history shop; "$SERF" doctor');
      match(
        screens.replace(/\s+/g, " "),
        /`shop v1` was refused on web1.* Sign it with a listed key\. The running version is unchanged/,
      );
      ok(!/(?:taken|rolled) back|serf rollback/i.test(screens), screens);

      const secret = `echo A=2 >.env; ${V2}; roll -retain -keep-files -file=.env -file=serf.sig shop v2`;
      match(await shell(secret), /^Done: 1 ok\. Retained$/m);
      match(await shell("roll -keep-files shop v2"), /^Kept from \S+ \.env, app, serf\.sig\nDone: 1 ok$/m);
      match(await shell("list app .env; sign other; roll -retain $all shop v1"), /^Done: 1 ok\. Retained$/m);
    }),
);
