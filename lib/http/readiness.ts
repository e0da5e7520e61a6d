/** Implements the readiness check behind `GET /readyz`. */

/**
 * Decides whether an agent is ready. An agent is not ready if all other members have failed. Members that left do not
 * count.
 *
 * `GET /readyz` needs no token, so any host can send many requests. To keep them cheap, this function uses member
 * counts instead of the member list.
 * @param serf the `serf` section of the agent's statistics, which contains the member counts.
 * @returns why the agent is not ready; "" if it is ready.
 */
export function readinessOf(serf: Readonly<Record<string, string>> = {}): string {
  const { members, failed, left } = serf;
  const present = Number(members) - Number(failed) - Number(left);
  return Number(failed) > 0 && present <= 1 ? "The agent is isolated: all other members have failed." : "";
}
