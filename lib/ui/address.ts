/**
 * Stores the selected member and the filters in the page URL, so that users can share a view, reload the page and use
 * the Back button.
 */
import { useCallback, useEffect, useMemo, useRef, useState } from "preact/hooks";
import { STATUS_RANK } from "../report/trouble.ts";

/** What the user has chosen to see. Each field can be "". */
export interface View {
  /** The name of the member that the panel shows. */
  readonly member: string;
  readonly status: string;
  readonly search: string;
}

/** Changes less than this far apart share a browser history entry, for example while typing or holding an arrow key. */
const TOGETHER_MS = 500;

/** Parses the URL fragment. Unknown fields are ignored. */
export function viewOf(hash: string): View {
  const fields = new URLSearchParams(hash.replace(/^#/, ""));
  const status = fields.get("status") ?? "";
  return {
    member: fields.get("member") ?? "",
    status: Object.hasOwn(STATUS_RANK, status) ? status : "",
    search: fields.get("search") ?? "",
  };
}

/** @returns a text such as `#member=web-3&status=failed`; "" if nothing is chosen. */
export function hashOf(view: View): string {
  const fields = Object.entries(view).filter(([, value]) => value !== "");
  return fields.length === 0 ? "" : `#${new URLSearchParams(fields)}`;
}

/**
 * Writes the view to the URL. When several changes share a browser history entry, only the first and last are written,
 * because Safari and Firefox throw after 100 or 200 changes within a few seconds.
 */
export class AddressWriter {
  #changedAtMs = -Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined = undefined;

  write(view: View): void {
    const isStep = Date.now() - this.#changedAtMs < TOGETHER_MS;
    const address = hashOf(view) || location.pathname;
    this.#changedAtMs = Date.now();
    clearTimeout(this.#timer);
    if (isStep) this.#timer = setTimeout(() => history.replaceState(null, "", address), TOGETHER_MS);
    else history.pushState(null, "", address);
  }

  /** Called when the browser navigates to another history entry. The next change then gets its own entry. */
  onMoved(): void {
    clearTimeout(this.#timer);
    this.#changedAtMs = -Infinity;
  }
}

/** @returns the view, and a function that changes some of its fields. */
export function useView(): [View, (change: Partial<View>) => void] {
  const [view, setView] = useState(() => viewOf(location.hash));
  /** The latest view. The URL may lag behind it. */
  const current = useRef(view);
  const writer = useMemo(() => new AddressWriter(), []);
  useEffect(() => {
    // The user pressed Back or Forward, or edited the URL.
    const onPopState = () => {
      writer.onMoved();
      setView(current.current = viewOf(location.hash));
    };
    addEventListener("popstate", onPopState);
    return () => removeEventListener("popstate", onPopState);
  }, []);
  const show = useCallback((change: Partial<View>) => {
    const old = current.current;
    const next = { ...old, ...change };
    if (hashOf(next) === hashOf(old)) return;
    setView(current.current = next);
    writer.write(next);
  }, []);
  return [view, show];
}
