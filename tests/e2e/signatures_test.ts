/** What a handler with `signers` accepts and refuses, with the real `sha256sum` and `ssh-keygen`. */
import { testOurs } from "../lab/binaries.ts";
import { equal, match, ok } from "../support/assert.ts";
import { signingShell, startSigningHost } from "../support/signing_host.ts";
import { withWebFarm } from "../support/web_farm.ts";

const NETWORK = "127.0.233";
const ROLL = "roll $all shop v1";

const REFUSED = [
  ["roll -file=app -file=.env shop v1", /it is not signed\. Sign it/],
  [`list app .env; ${ROLL}`, /serf\.sig is not signed/],
  [`list app .env; sign other; ${ROLL}`, /a key that is not in \S+signers/],
  [
    `sed -i 's/ / namespaces="blog@serf" /' signers; ${ROLL}`,
    /does not allow this key to sign for shop@serf/,
  ],
  [
    `sed -i 's/ / valid-before="20200101" /' signers; ${ROLL}`,
    /does not allow this key.*line 1: key has expired/,
  ],
  [`sed -i 's/ / namespace="shop@serf" /' signers; ${ROLL}`, /line 1 of .* has an unknown option/],
  [`sed -i 's/^release/Anna Smith/' signers; ${ROLL}`, /line 1 of .* has a space in the name/],
  [`sed -i 's/^release/anna, bob/' signers; ${ROLL}`, /line 1 of .* has a space after a comma/],
  [`sed -i 's/ / namespaces=shop@serf /' signers; ${ROLL}`, /line 1 of .* needs double quotes/],
  [`iconv -t UTF-16 signers >wide; mv wide signers; ${ROLL}`, /line 1 of .* is encoded as UTF-16/],
  [
    `{ echo "b $(cat other.pub)"; iconv -t UTF-16LE signers; } >both; mv both signers; ${ROLL}`,
    /line 2 of .* UTF-16/,
  ],
  [`{ iconv -t UTF-16 signers; cat signers; } >both; mv both signers; ${ROLL}`, /line 1 of .* UTF-16/],
  [`sed -i 's/ /\u00a0/' signers; ${ROLL}`, /line 1 of .* has a no-break space/],
  [`list app .env; truncate -s -1 serf.sig; sign; ${ROLL}`, /does not end with a newline/],
  [`sed -i 's/$/\\r/' serf.sig; ${ROLL}`, /converted to CRLF/],
  [`sed -i '2d; s/$/\\r/' serf.sig; ${ROLL}`, /serf\.sig was changed after it was signed/],
  [`iconv -t UTF-16 serf.sig >wide; mv wide serf.sig; ${ROLL}`, /saved as UTF-16/],
  [`printf v1 | sha256sum - app .env >serf.sig; sign; ${ROLL}`, /hashed without its final newline/],
  [`printf 'v1\\r\\n' | sha256sum - app .env >serf.sig; sign; ${ROLL}`, /hashed with a CRLF/],
  ["echo | sha256sum - app .env >serf.sig; sign; roll $all shop", /with a newline, but it is empty/],
  [`sed -i 's/^/#/' signers; echo "b $(cat other.pub)" >>signers; ${ROLL}`, /a key that is not in/],
  [`list app .env; sign key blog@serf; ${ROLL}`, /signed for another name.* shop@serf/],
  ["roll $all shop v2", /signed for another payload/],
  [`echo B=2 >>.env; ${ROLL}`, /\.env differs/],
  ["roll -file=app -drop=.env -file=serf.sig shop v1", /\.env is listed in serf\.sig, but was not sent/],
  ["roll $all -file=more=app shop v1", /more is not listed/],
  ["roll $all -file=..hidden=app shop v1", /\.\.hidden is not listed/],
  ["roll -file=app=.env -file=.env=app -file=serf.sig shop v1", /\.env differs/],
  [
    `echo bad >app; sed -i "2c $(sha256sum app)" serf.sig; ${ROLL}`,
    /serf\.sig was changed after it was signed/,
  ],
  [`sed -i '6d' serf.sig; ${ROLL}`, /serf\.sig was changed after it was signed/],
  [`sha256sum app >>serf.sig; ${ROLL}`, /serf\.sig must contain/],
  [`head -c 1000000 /dev/zero >>serf.sig; ${ROLL}`, /serf\.sig is larger than 32 KiB/],
  [`cp key.pub signers; ${ROLL}`, /line 1 of the signers file \S+ is malformed/],
  [`rm signers; ${ROLL}`, /open \S+signers: no such file/],
];

const ACCEPTED = [
  ROLL,
  `list -b ./.env "$PWD/app"; sort -o serf.sig serf.sig; sign; ${ROLL}`,
  "sha256sum - app .env </dev/null >serf.sig; sign; roll $all shop",
  "echo v2 | sha256sum - app .env >serf.sig; sign; roll -keep-files -file=serf.sig shop v2",
  `sed -i '1{h; s/release/blog namespaces="blog@serf"/p; g}' signers; ${ROLL}`,
  `printf '# keys\\r\\nnonsense\\r\\n  "release,ci" %s\\r\\n' "$(cut -d ' ' -f 1,2 key.pub)" >signers; ${ROLL}`,
  `sed -i 's/$/ my\u00a0laptop/' signers; ${ROLL}`,
  `ssh-keygen -q -s key -I id -n release other.pub; echo "rel* cert-authority $(cat key.pub)" >signers
  list app .env; sign other-cert.pub; ${ROLL}`,
];

testOurs(
  "e2e: a handler with signers names the cause of each refusal, and runs nothing",
  () =>
    withWebFarm(NETWORK, async (farm) => {
      const agent = await startSigningHost(farm);
      for (const [line, cause] of REFUSED) {
        const output = await signingShell(farm, agent, line);
        match(output, new RegExp(`^web1 +FAILED .*${cause.source}`, "m"), `${line}\n${output}`);
        ok(!/^ +Refused: /m.test(output), output);
        ok(!/[0-9a-f]{64}/.test(output + agent.output), output);
      }
      equal(await Deno.readTextFile(`${farm.directory}/runs`), "");
    }),
);

testOurs(
  "e2e: a signed version runs without serf.sig, and prepare may change its files",
  () =>
    withWebFarm(NETWORK, async (farm) => {
      const agent = await startSigningHost(farm);
      for (const line of ACCEPTED) {
        const output = await signingShell(
          farm,
          agent,
          `: >runs; ${line}; "$SERF" deployed -log=web1 shop; cat runs`,
        );
        match(output, /^Signed by release\nprepare\n\.env app code prepared\n$/m, `${line}\n${output}`);
      }
    }),
);

testOurs(
  "e2e: a host without ssh-keygen refuses a signed version",
  () =>
    withWebFarm(NETWORK, async (farm) => {
      const agent = await startSigningHost(farm, { PATH: farm.directory });
      match(await signingShell(farm, agent, ROLL), /^web1 +FAILED .*needs ssh-keygen.* Install/m);
      equal(await Deno.readTextFile(`${farm.directory}/runs`), "");
    }),
);
