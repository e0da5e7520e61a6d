/** Manages the keyboard focus for the member panel, which can cover the element that opened it, or the whole page. */
import { useLayoutEffect, useRef } from "preact/hooks";

/** Moves the focus into the panel if the panel hides the focused element, and moves it back when the panel closes. */
export function usePanelFocus(isOpen: boolean): void {
  const opener = useRef<HTMLElement | null>(null);
  const wasOpen = useRef(false);
  useLayoutEffect(() => {
    const focused = document.activeElement as HTMLElement;
    const table = document.querySelector<HTMLElement>("[role=grid]")!;
    if (isOpen) {
      opener.current = table.contains(focused) ? table : focused;
      const panel = document.querySelector<HTMLElement>(".member")!;
      if (isFullScreen(panel) || !isVisible(focused)) panel.querySelector("button")!.focus();
    } else if (wasOpen.current && focused === document.body) {
      // The table is hidden if a phone shows another pane.
      [opener.current, table, document.querySelector<HTMLElement>("nav [aria-pressed=true]")]
        .find((each) => each !== null && each !== document.body && isVisible(each))?.focus({
          preventScroll: true,
        });
    }
    wasOpen.current = isOpen;
  }, [isOpen]);
}

/** Makes Tab cycle through a panel that covers the page. */
export function keepFocusInside(event: KeyboardEvent): void {
  const panel = event.currentTarget as HTMLElement;
  if (event.key !== "Tab" || !isFullScreen(panel)) return;
  const stops = [...panel.querySelectorAll<HTMLElement>("button, summary")].filter(isVisible);
  const [from, to] = event.shiftKey ? [stops[0], stops.at(-1)] : [stops.at(-1), stops[0]];
  if (event.target !== from && event.target !== panel) return;
  event.preventDefault();
  to?.focus();
}

function isFullScreen(panel: HTMLElement): boolean {
  return getComputedStyle(panel).position === "fixed";
}

function isVisible(element: HTMLElement): boolean {
  return element.getClientRects().length > 0 && getComputedStyle(element).visibility === "visible";
}
