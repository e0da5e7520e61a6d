/** Handles the RPC commands that report on the state of the cluster. */
import type { Handlers } from "./served_commands.ts";

/** The kinds of history entries that a client gets unless it sets `SkipsUnknown`. See interfaces.md. */
const RELEASED_KINDS: readonly string[] =
  "joined returned moved failed left removed conflict started stopped paused handler-failed problem solved"
    .split(" ");

export const REPORT_HANDLERS = {
  report: ({ context }) => context.backend.report(),
  services: ({ context }, name) => context.backend.services(name),
  diagnose: ({ context, isGuest }, { all, forGuest }) =>
    context.backend.diagnose(all, { forGuest: forGuest || isGuest }),
  async history({ context }, { skipsUnknown, ...period }) {
    const history = await context.backend.findHistory(period);
    const incidents = history.incidents.filter(({ kind }) => skipsUnknown || RELEASED_KINDS.includes(kind));
    return { ...history, incidents };
  },
} satisfies Partial<Handlers>;
