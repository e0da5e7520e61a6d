/** After an upgrade from the released version, each host keeps its own secret. upgrades.ts has the notation. */
import { sized } from "../../support/size.ts";
import { testUpgrade } from "./upgrades.ts";

/**
 * Histories that end with `v2` on all hosts, `v1` before it, and a retained value. Each has the secret that the hosts
 * of groups P and S must keep, and the one that group P's `v1` last worked with.
 */
const HISTORIES: Record<string, readonly [steps: string, p: string, s: string, first: string]> = {
  "one group": ["v1 R app=a1 env=E1; v2 app=a2 env=E2; upgrade", "E2", "E2", "E1"],
  "two groups": [
    "v1 R app=a1 env=P1; v1 K env=S1 @S; v2 K app=a2 @S; v2 K app=a2 @P; upgrade; v2 R S",
    "P1",
    "S1",
    "P1",
  ],
  "two groups that never shared a secret": [
    "v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P; v2 K app=a2 @S; v2 K app=a2 @P; upgrade; v2 R S",
    "P1",
    "S1",
    "P1",
  ],
  "a host that was down during a rotation": [
    "v1 R app=a1 env=E1; v2 K app=a2; down p2; v2 K env=E2; upgrade; up p2",
    "E2",
    "E2",
    "E1",
  ],
  "an edit by serf app env": ["v1 R app=a1 env=E1; v2 K app=a2; appenv p1 E2; upgrade", "E2", "E2", "E1"],
  "a rotation that was rolled back": [
    "v1 R app=a1 env=E1; v2 K app=a2; v2 K env=E2; rb; upgrade",
    "E1",
    "E1",
    "E1",
  ],
  "one group, without origins": ["v1 R app=a1 env=E1; v2 app=a2 env=E2; forget origins", "E2", "E2", "E1"],
};

for (const [title, [steps, p, s, first]] of Object.entries(HISTORIES)) {
  const on = (version: string, ofP = p, ofS = s) =>
    `p1=v${version}[a${version}+${ofP}] p2=v${version}[a${version}+${ofP}] s1=v${version}[a${version}+${ofS}]`;
  const edited = p === s ? "N1" : s;
  const uses = [
    `lose p2 => ${on("2")}`,
    `v2 env=N1 @P => ${on("2", "N1")}; rb => ${on("2")}`,
    `appenv p1 N1 => ${on("2", "N1", edited)}; rb => ${on("2")}`,
    `v3 app=a3 => ${on("3")}; rb v1 => ${on("1")}`,
  ];
  const start = `hosts p1 p2 s1; ${steps}`;
  // Each use changes the list of sends, so the full size starts each one from the migrated list.
  testUpgrade(
    `migration: ${title}`,
    ...sized([uses.join("; ")], [
      ...uses,
      `ev v1 => ${on("1")}`,
      `up p3 s2 => ${on("2").replace(" s1", ` p3=v2[a2+${p}] s1`)} s2=v2[a2+${s}]`,
      `rb v1@a1 @P => ${on("1", first).replace(/s1=.*/, `s1=v2[a2+${s}]`)}`,
    ]).map((use) => `${start}; ${use}`),
  );
}

testUpgrade(
  "migration: a plain rollback undoes the last change from before the upgrade",
  `hosts p1; v1 R app=a1 env=E1; v2 K app=a2; v2 K env=E2; upgrade => same; rb => p1=v2[a2+E1];
  up p2 => p1=v2[a2+E1] p2=v2[a2+E1]`,
  `hosts p1; v1 R app=a1 env=E1; v2 app=a2 env=E2; upgrade => same; rb => p1=v1[a1+E1];
  up p2 => p1=v1[a1+E1] p2=v1[a1+E1]`,
);

testUpgrade(
  "migration: an ID restores the secret that the build last worked with",
  `hosts p1; v1 R app=a1 env=E1; v2 app=a2 env=E2; upgrade; v2 env=E3; rb v1@a1 => p1=v1[a1+E1];
  up p2 => p1=v1[a1+E1] p2=v1[a1+E1]`,
);

testUpgrade(
  "migration: new hosts get the secret of their group",
  `hosts p1 s1; v1 R app=a1 env=P1; v1 K env=S1 @S; upgrade => same;
  up p2 s2 => p1=v1[a1+P1] p2=v1[a1+P1] s1=v1[a1+S1] s2=v1[a1+S1];
  down s2; lose s1 => p1=v1[a1+P1] p2=v1[a1+P1] s1=none`,
);

testUpgrade(
  "migration: sets that differ only in a secret are one build",
  `hosts p1 s1; v1 R app=a1 env=P1; v1 K env=S1 @S; upgrade; v2 app=a2; rb => p1=v1[a1+P1] s1=v1[a1+S1];
  up s2 => p1=v1[a1+P1] s1=v1[a1+S1] s2=v1[a1+S1]`,
);

testUpgrade(
  "migration: until their next version, groups restart one at a time",
  `hosts p1 s1; v1 R app=a1 env=P1; v1 K env=S1 @S; upgrade; restart => same ! serf app restart -node=p1 shop;
  restart @p1 => p1=v1[a1+P1] s1=v1[a1+S1]; restart @s1 => p1=v1[a1+P1] s1=v1[a1+S1];
  v2 app=a2; restart => p1=v2[a2+P1] s1=v2[a2+S1]`,
);

const ZONES =
  "hosts p1 p2; v1 R app=a1 env=E1; v2 K app=a2; v2 K env=E2 @p1; v2 R K env=E2 @p2; upgrade => same";
testUpgrade(
  "migration: zone by zone",
  `${ZONES}; lose p2 => p1=v2[a2+E2] p2=v2[a2+E2]; appenv p1 E3 => p1=v2[a2+E3] p2=v2[a2+E3];
  v3 app=a3 => p1=v3[a3+E3] p2=v3[a3+E3]; rb v1 => p1=v1[a1+E3] p2=v1[a1+E3];
  up p3 => same; v1 S env=E3 => p1=v1[a1+E3] p2=v1[a1+E3] p3=v1[a1+E3]`,
  `${ZONES}; rb => p1=v2[a2+E1] p2=v2[a2+E1]`,
);

testUpgrade(
  "migration: a host that was down during its group's rotation gets the secret with its next run",
  `hosts p1 p2 s1; v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P; down p2; v1 K env=P2 @P; upgrade; up p2 => same;
  v2 app=a2 => p1=v2[a2+P2] p2=v2[a2+P2] s1=v2[a2+S1]`,
  `hosts p1 p2; v1 app=a1 env=P1 @P; v2 K app=a2 @P; down p2; v2 K env=P2 @P; upgrade; up p2 => same;
  rb v1 => p1=v1[a1+P2] p2=v1[a1+P2]`,
);

testUpgrade(
  "migration: after rollback -keep-files",
  `hosts p1 p2; v1 R app=a1 env=E1; v2 K app=a2; v2 K env=E2; rb v1 K => p1=v1[a1+E2] p2=v1[a1+E2];
  upgrade => same; lose p2 => p1=v1[a1+E2] p2=v1[a1+E2]; v3 app=a3 => p1=v3[a3+E2] p2=v3[a3+E2];
  rb => p1=v1[a1+E2] p2=v1[a1+E2]; appenv p1 E3; up p3 => p1=v1[a1+E3] p2=v1[a1+E3] p3=v1[a1+E3]`,
);

const SIGNED = "hosts p1; handler signed; v1 R app=a1 env=E1 sig=a1+E1; v2 K app=a2 sig=a2+E1";
testUpgrade(
  "migration: signed versions",
  `${SIGNED}; upgrade => same; up p2 => p1=v2[a2+E1] p2=v2[a2+E1];
  v3 app=a3 sig=a3+E1 => p1=v3[a3+E1] p2=v3[a3+E1]; rb => p1=v2[a2+E1] p2=v2[a2+E1];
  v2 K env=E2 sig=a2+E2 => p1=v2[a2+E2] p2=v2[a2+E2]; rb => p1=v2[a2+E1] p2=v2[a2+E1]`,
  `${SIGNED}; v2 K env=E2 sig=a2+E2; upgrade => same; up p2; rb v1 => same ! was signed with another \\.env;
  paste => p1=v1[a1+E1] p2=v1[a1+E1]`,
);

const FAILED = "hosts p1 p2; v1 R app=a1 env=E1; v2 K app=a2; v2 K env=Ebad ! FAILED; upgrade";
testUpgrade(
  "migration: a failed last run",
  `${FAILED}; up p3 => p1=v2[a2+Ebad] p2=v2[a2+E1] p3=v2[a2+E1];
  v3 app=a3 => p1=v3[a3+E1] p2=v3[a3+E1] p3=v3[a3+E1]`,
  `${FAILED}; rb => p1=v2[a2+E1] p2=v2[a2+E1]`,
  `${FAILED}; v2 env=E2 => p1=v2[a2+E2] p2=v2[a2+E2]`,
  // The copy stays only where it worked.
  `hosts p1 p2; v1 R app=a1 env=E1; v1 K env=E2 fail=p2 ! FAILED; upgrade;
  v2 app=a2 => p1=v2[a2+E2] p2=v2[a2+E1]`,
);

testUpgrade(
  "migration: a secret that is declared only after the upgrade",
  `hosts p1 s1; handler nokey; v1 app=a1 key=P1 @P; v1 app=a1 key=S1 @S; v2 K app=a2 @P; upgrade => same;
  ev v2 => p1=v2[a2+P1] s1=v1[a1+S1]; v2 @S => same ! "secrets" key; handler key => same;
  v2 R S => p1=v2[a2+P1] s1=v2[a2+S1]; up s2 => p1=v2[a2+P1] s1=v2[a2+S1] s2=v2[a2+S1]; down s2;
  v2 key=P2 @P => p1=v2[a2+P2] s1=v2[a2+S1]; rb v1 => p1=v1[a1+P2] s1=v1[a1+S1]`,
  // The retained version has the other group's key.
  `hosts p1 s1; handler nokey; v1 R app=a1 key=P1; v1 K key=S1 @S; upgrade; down s1; v2 R app=a2 key=P1;
  up s1 => same`,
);

const NO_ORIGINS = "hosts p1 s1; v1 R app=a1 env=P1; v1 K env=S1 @S; v2 K app=a2 @S; v2 K app=a2 @P";
testUpgrade(
  "migration: two groups, without origins",
  `${NO_ORIGINS}; forget origins => same; v3 app=a3 => p1=v3[a3+P1] s1=v3[a3+S1];
  rb v2 => p1=v2[a2+P1] s1=v2[a2+S1]; appenv s1 S2 => p1=v2[a2+P1] s1=v2[a2+S2];
  v2 env=P2 => same ! -all-groups; v2 env=P2 @P => p1=v2[a2+P2] s1=v2[a2+S2]`,
);

testUpgrade(
  "migration: a host without a secret stays without one",
  "hosts p1; v1 app=a1 env=P1; up s1; v1 app=a1 @S; upgrade; v2 app=a2 => p1=v2[a2+P1] s1=v2[a2]",
  "hosts p1 s1; v1 R app=a1 env=P1; v1 K drop=env @S; upgrade; v2 app=a2 => p1=v2[a2+P1] s1=v2[a2]",
  "hosts p1 s1; v1 R app=a1; v1 K env=P1 @P; upgrade; v2 app=a2 => p1=v2[a2+P1] s1=v2[a2]",
);

testUpgrade(
  "migration: a host that was down when the first secret was sent gets it",
  "hosts p1 p2; v1 R app=a1; down p2; v1 K env=E1; upgrade; up p2 => p1=v1[a1+E1] p2=v1[a1+E1]",
);

const REPLACED = "hosts p1 p2; v1 R app=a1 env=E1; v2 app=a2 env=E2";
const ALL_BACK = "p1=v1[a1+E1] p2=v1[a1+E1] p3=v1[a1+E1]";

testUpgrade(
  "migration: a secret that all hosts had left behind reaches neither a returning host nor a new one",
  `${REPLACED}; down p2; v1; upgrade; up p2; up p3 => ${ALL_BACK}`,
  `${REPLACED}; ev v1 R; upgrade => same; up p3 => ${ALL_BACK}`,
  `hosts p1 s1; v1 R app=a1 env=E1; v2 app=a2 env=E2 @S; rb @S; upgrade => same;
  up s2 => p1=v1[a1+E1] s1=v1[a1+E1] s2=v1[a1+E1]`,
);

testUpgrade(
  "migration: a host that missed an event keeps the secret of the retained version",
  `${REPLACED}; down p2; ev v1; upgrade => same; up p2 => same`,
);

testUpgrade(
  "migration: a host keeps a secret that it had left, and then returned to",
  ...["v1; rb", "v1 @p1; rb", "ev v1; ev v2", "v1; rb v2; v1; rb v2"].map((steps) =>
    `${REPLACED}; ${steps}; upgrade => same; v3 app=a3; up p3 => p1=v3[a3+E2] p2=v3[a3+E2] p3=v3[a3+E2]`
  ),
);

testUpgrade(
  "migration: a rollback without a filter undoes no secret on a host that has kept it",
  `hosts p1 p2; v1 R app=a1 env=E1; v2 app=a2 env=E2 @p1; v3 app=a3 env=E3; rb v2 ! p2; upgrade => same;
  v4 app=a4 => p1=v4[a4+E2] p2=v4[a4+E3]`,
  `hosts p1 p2 s1; v1 R app=a1 env=E1; v2 app=a2 env=E2 @p1; v3 app=a3 env=E3; rb v2 @P ! p2; upgrade => same;
  v4 app=a4 => p1=v4[a4+E2] p2=v4[a4+E3] s1=v4[a4+E3]`,
  `hosts p1 p2; v1 R app=a1 env=E1; v2 app=a2 env=E2 @P; rb v1 @p1; v3 app=a3 env=E3 @P; rb; upgrade => same;
  v4 app=a4 => p1=v4[a4+E1] p2=v4[a4+E2]`,
);

testUpgrade(
  "migration: a rollback that returned a host to its own secret doesn't give it to the other selected hosts",
  `hosts p1 p2; v1 R app=a1 env=E1; v2 K app=a2; v3 app=a3 env=E3 @p2; v2 @p2; rb @P; upgrade => same;
  v4 app=a4 => p1=v4[a4+E1] p2=v4[a4+E3]`,
);

testUpgrade(
  "migration: a removed canary holds up no rollout with the usual filter",
  `hosts p1 p2; v1 app=a1 env=E1 @shop; v2 app=a2 env=E2 @p2; v2 app=a2 env=E2 @shop; v3 app=a3 env=E3 @shop;
  down p2; prune p2; upgrade; v4 app=a4 env=E4 @shop => p1=v4[a4+E4]`,
);

testUpgrade(
  "migration: a host keeps its secret after a rollback that was repeated",
  `hosts p1 s1; v1 R app=a1 env=E1; v2 app=a2 env=E2 @S; v2 @p1; rb @S; rb; rb; upgrade => same;
  v3 app=a3 => p1=v3[a3+E1] s1=v3[a3+E1]`,
);
