/** Draws a fleet, the behaviour of a version, and the flags of a rollout. */
import type { Dice } from "./dice.ts";
import type { CopySpec, Release } from "./world/application.ts";
import {
  CONDITION,
  CONFIGURE,
  DEPLOY,
  type HandlerSpec,
  type HostSpec,
  REBOOT,
  WEB,
  WORKER,
} from "./world/host_spec.ts";

const API: CopySpec = { service: "api", port: 7000 };
const SECOND_WEB: CopySpec = { service: "web", port: 8081 };
const LOGGER: HandlerSpec = { command: "logger", events: ["user"] };
const NOTIFIER: HandlerSpec = { command: "notify", events: ["user:deploy"] };
export const SKEWS_MS = [0, -3_600_000, 3_600_000, 3e11];

/** The services that a kind of host can have. */
const ROLES: readonly (readonly CopySpec[])[] = [
  [WEB],
  [WEB],
  [WEB, WORKER],
  [WEB, WORKER],
  [WEB, SECOND_WEB],
  [WEB, WORKER, API],
  [WORKER],
  [],
];

export function drawFleet(dice: Dice, size = dice.pick([2, 3, 3, 3, 4, 4, 4, 5, 6, 8])): HostSpec[] {
  const usual = dice.pick(ROLES);
  const handlers = drawHandlers(dice);
  const isMixed = dice.oneIn(2);
  const hasWrongClocks = dice.oneIn(6);
  const hasPrimary = dice.oneIn(6);
  const isSidecar = dice.oneIn(6);
  const hasOutsider = size > 2 && dice.oneIn(3);
  return Array.from({ length: size }, (_, index): HostSpec => {
    const name = `h${index + 1}`;
    if (hasOutsider && index === size - 1) return { name, copies: dice.sometimes(3, WEB), handlers: [] };
    const role = isMixed && dice.oneIn(2) ? dice.pick(ROLES) : usual;
    const primary: CopySpec = { service: "primary", port: 5432, mayFail: index === 1 ? "passes" : "fails" };
    const isOffered = (service: string) => role.some((copy) => copy.service === service);
    const fit = ({ services, ...handler }: HandlerSpec) =>
      services?.every(isOffered) ? { ...handler, services } : handler;
    return {
      name,
      copies: hasPrimary ? [...role, primary] : role,
      handlers: [...handlers, ...dice.sometimes(3, LOGGER, beside(handlers[0]!, NOTIFIER))].map(fit),
      tags: { zone: index % 2 === 0 ? "a" : "b" },
      isSidecar,

      isLate: index > 1 && dice.oneIn(6),
      skewMs: hasWrongClocks ? dice.pick(SKEWS_MS) : 0,
    };
  });
}

/** A further handler for the name of `main`. With other keys, it would change which checks must pass, or run alone. */
export function beside({ services, only_if }: HandlerSpec, handler: HandlerSpec): HandlerSpec {
  return { ...handler, ...services && { services }, ...only_if && { only_if } };
}

function drawHandlers(dice: Dice): HandlerSpec[] {
  const { drain: _, ...undrained } = DEPLOY;
  const restarts = dice.oneIn(6) ? dice.pick(["agent", "host"] as const) : undefined;
  const deploy: HandlerSpec = {
    ...dice.oneIn(6) ? undrained : DEPLOY,
    ...dice.oneIn(8) ? { retained: false } : dice.oneIn(2) && { retries: 2 },
    ...dice.oneIn(6) && { timeout: "30s" },
    ...dice.oneIn(6) && { only_if: CONDITION },
    ...dice.oneIn(3) && { check_timeout: dice.pick(["15s", "15s", "90s"]) },
    ...restarts ? { restarts } : dice.oneIn(6) && { services: ["web"] },
  };
  return [
    deploy,
    { ...CONFIGURE, ...dice.oneIn(2) && { services: [dice.pick(["web", "worker"])] } },
    { ...REBOOT, ...dice.oneIn(2) && { drain: "1s" } },
  ];
}

/** How a version differs from a good one. About half of the versions work. */
export function drawRelease(dice: Dice, hosts: readonly string[]): Partial<Release> {
  const times = {
    runMs: dice.pick([10, 500, 500, 3_000, 3_000, 12_000]),
    startMs: dice.pick([100, 500, 3_000]),
  };
  const crashing = dice.sometimes(2, "web", "worker");
  const flaw = dice.pick<Partial<Release>>([
    { handler: "fails" },
    { handler: "hangs" },
    { crashMs: 0 },
    { crashMs: 4_000 + dice.below(3_000) },
    { crashMs: 4_000 + dice.below(3_000) },
    { crashMs: 14_000 + dice.below(10_000) },
    { startMs: dice.pick([12_000, 70_000]) },
  ]);
  if (dice.oneIn(2)) return { ...times, ...dice.oneIn(6) && { handler: "needsNoRestart" } };
  return {
    ...times,
    ...flaw,
    ...crashing.length > 0 && { crashing },
    ...dice.oneIn(4) && { hosts: [dice.pick(hosts)] },
  };
}

/** The limits are short, so that a seed is cheap. */
export const LIMITS = "-wait=70s -restart-timeout=1m";

/** @param name "" for the flags of a rollback. */
export function drawFlags(dice: Dice, hosts: readonly string[], name: string): string {
  const pace = [
    ...dice.sometimes(3, "-batch=2", "-batch=2", "-batch=50%", "-batch=100%"),
    ...dice.sometimes(4, "-max-failures=1", "-max-failures=100%"),
    ...dice.sometimes(
      3,
      "-min-healthy=0",
      "-min-healthy=1",
      "-min-healthy=2",
      "-min-healthy=2",
      "-min-healthy=50%",
    ),
    ...dice.sometimes(3, "-observe=0s", "-observe=0s", "-observe=4s", "-observe=20s"),
  ];
  const selection = dice.sometimes(
    3,
    `-node=${dice.pick(hosts)}`,
    `-node=${dice.pick(hosts)}`,
    "-tag=zone=a",
    "-tag=web=.*",
  );
  const retain = dice.oneIn(selection.length > 0 ? 8 : 2)
    ? ["-retain", ...dice.sometimes(8, "-retain-minority")]
    : dice.sometimes(2, "-retain=false");
  const forward = [...retain, ...dice.sometimes(6, "-skip-current"), ...dice.sometimes(4, "-auto-rollback")];
  const checks = `-check-timeout=${dice.pick(["8s", "8s", "8s", "15s", "90s"])}`;
  return [...dice.oneIn(3) ? [] : pace, ...selection, ...name === "deploy" ? forward : [], checks, LIMITS]
    .join(" ");
}
