/**
 * While some hosts run the released version, and after a downgrade, no host runs with a wrong or missing secret. `lb`
 * leads unless a step says `via`. upgrades.ts has the notation.
 */
import { testUpgrade } from "./upgrades.ts";

const GROUPS = "hosts p1 s1; v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P";
const NEEDS_LEADER = "needs a leader with version 3\\.0\\.0 .* -node";
const NEEDS_UPGRADE = "p2 must be upgraded .* -node";

testUpgrade(
  "mixed cluster: an old leader deploys only to old hosts",
  `hosts p1 p2; v1 R app=a1 env=E1; v2 K app=a2; upgrade p1;
  v3 K app=a3 => same ! ${NEEDS_LEADER}; v3 app=a3 env=E2 => same ! ${NEEDS_LEADER};
  v3 app=a3 drop=env K => same ! ${NEEDS_LEADER}; rb v1 => same ! ${NEEDS_LEADER}`,
  `hosts p1 p2; v1 R app=a1 env=E1; upgrade p1; v2 K app=a2 @p2 => p1=v1[a1+E1] p2=v2[a2+E1];
  rb @p2 => p1=v1[a1+E1] p2=v1[a1+E1]; v1 K env=E2 @p2 => p1=v1[a1+E1] p2=v1[a1+E2];
  upgrade; v3 app=a3 => p1=v3[a3+E1] p2=v3[a3+E2]`,
);

testUpgrade(
  "mixed cluster: a new leader deploys only to new hosts",
  `hosts p1 p2; v1 R app=a1 env=E1; v2 K app=a2; upgrade lb p1;
  v3 app=a3 => same ! ${NEEDS_UPGRADE}; v2 env=E2 => same ! ${NEEDS_UPGRADE}; rb => same ! ${NEEDS_UPGRADE};
  appenv p1 E2 => same ! ${NEEDS_UPGRADE};
  v3 app=a3 @p1 => p1=v3[a3+E1] p2=v2[a2+E1]; rb @p1 => p1=v2[a2+E1] p2=v2[a2+E1];
  v2 env=E2 @p1 => p1=v2[a2+E2] p2=v2[a2+E1]; upgrade; v4 app=a4 => p1=v4[a4+E2] p2=v4[a4+E1]`,
  // Only the old host knows of a secret.
  `hosts p2; v1 app=a1 env=E1; upgrade lb; v2 app=a2 => same ! ${NEEDS_UPGRADE}`,
);

testUpgrade(
  "mixed cluster: the first secret is refused in both directions",
  `hosts p1 p2; v1 R app=a1; upgrade p1; v2 app=a2 env=E1 => same ! ${NEEDS_LEADER};
  v2 app=a2 env=E1 via=p1 => same ! ${NEEDS_UPGRADE}`,
);

testUpgrade(
  "mixed cluster: an old host never finds a version without its secret",
  `hosts p1 p2; v1 R app=a1 env=E1; down p2; upgrade lb p1; v2 app=a2; up p2 p3 => same;
  upgrade => p1=v2[a2+E1] p2=v2[a2+E1] p3=v2[a2+E1]`,
  `${GROUPS}; upgrade lb s1; v2 app=a2 @S; ev v2 => p1=v1[a1+P1] s1=v2[a2+S1];
  v2 @p1 via=p1 => same ! no live member has the files`,
);

testUpgrade(
  "mixed cluster: a new host takes an old host's version, but not its secret",
  `${GROUPS}; upgrade p1; v2 K app=a2 @S; ev v2 => p1=v2[a2+P1] s1=v2[a2+S1]`,
  "hosts p1 p2; v1 R app=a1 env=E1; upgrade p2; down p2; v2 K app=a2; up p2 => p1=v2[a2+E1] p2=v2[a2+E1]",
);

testUpgrade(
  "mixed cluster: a new host waits for a secret that only old hosts have",
  `hosts p1 p2; v1 R app=a1 env=E1; upgrade p2 p3; down p2; v2 app=a2 env=E2; up p2 p3 => same;
  upgrade => p1=v2[a2+E2] p2=v2[a2+E2] p3=v2[a2+E2]`,
);

testUpgrade(
  "mixed cluster: versions without secrets work in both directions",
  `hosts p1 p2; v1 R app=a1; upgrade p1 p4; v2 app=a2 => p1=v2[a2] p2=v2[a2]; rb via=p1 => p1=v1[a1] p2=v1[a1];
  v3 app=a3 via=p1 => p1=v3[a3] p2=v3[a3]; up p3 p4 => p1=v3[a3] p2=v3[a3] p3=v3[a3] p4=v3[a3];
  v4 app=a4 via=p1; rb => p1=v3[a3] p2=v3[a3] p3=v3[a3] p4=v3[a3];
  v5 app=a5 @p1 via=p1; ev v5 => p1=v5[a5] p2=v5[a5] p3=v5[a5] p4=v5[a5]`,
);

const UPGRADED = "hosts p1 s1; v1 R app=a1 env=P1; upgrade; v1 env=S1 @S; v2 app=a2; v3 app=a3";

testUpgrade(
  "downgrade: the steps in upgrade.md work, and so does the next upgrade",
  `${UPGRADED}; unretain; downgrade => same; up p2 => same;
  v3 app=a3 env=S1 @S => p1=v3[a3+P1] p2=none s1=v3[a3+S1];
  v3 app=a3 env=P2 @P => p1=v3[a3+P2] p2=v3[a3+P2] s1=v3[a3+S1];
  v4 K app=a4 @P; rb @P => p1=v3[a3+P2] p2=v3[a3+P2] s1=v3[a3+S1];
  rb v2 K @S => p1=v3[a3+P2] p2=v3[a3+P2] s1=v2[a2+S1];
  upgrade => same; v5 R app=a5 => p1=v5[a5+P2] p2=v5[a5+P2] s1=v5[a5+S1];
  lose p2 => p1=v5[a5+P2] p2=v5[a5+P2] s1=v5[a5+S1]`,
);

testUpgrade(
  "downgrade: the versions and secrets that the released version stored survive a round trip",
  `${GROUPS}; v2 K app=a2 @P; upgrade => same; downgrade => same; rb @P => p1=v1[a1+P1] s1=v1[a1+S1];
  v3 K app=a3 @S => p1=v1[a1+P1] s1=v3[a3+S1]; upgrade => same; v4 app=a4 => p1=v4[a4+P1] s1=v4[a4+S1]`,
);

testUpgrade(
  "downgrade: after the next upgrade, a host whose stored secret the released version has deleted waits for it",
  `${UPGRADED}; unretain; downgrade => same; upgrade => same; v4 app=a4 @S => same ! no live host has a copy;
  v3 env=S1 @S; rb v2 => p1=v2[a2+P1] s1=v2[a2+S1]`,
);

testUpgrade(
  "downgrade: a version that the released version ran without its secret doesn't count as a drop",
  `hosts p1; upgrade; v1 app=a1 env=E1; downgrade; v1 app=a1 env=E1; rb => p1=v1[a1];
  upgrade; v2 app=a2 => same ! no live host has a copy`,
);
