/**
 * Builds the dashboard in `lib/ui/` as one HTML file, which sends requests only to the agent. The page's security policy
 * contains the hashes of its script and its style sheet, so that the browser refuses all others.
 */
import { createHash } from "node:crypto";
import { brotliCompressSync } from "node:zlib";
import { build } from "esbuild";
import { BuildError, run } from "./run.ts";

/**
 * The file with the compressed dashboard. lib/platform/files/dashboard_file.ts reads it when a browser requests the
 * dashboard.
 */
export const DASHBOARD = "dashboard.html.br";

/** The texts in `lib/ui/page.html` that the build replaces with the security policy, the style sheet and the script. */
const POLICY = 'content=""';
const STYLE = "<style></style>";
const SCRIPT = '<script type="module"></script>';

/** Writes {@linkcode DASHBOARD} into `directory`. For the parameters and errors, see {@linkcode dashboard}. */
export async function writeDashboard(root: string, directory: string): Promise<void> {
  await Deno.writeFile(`${directory}/${DASHBOARD}`, brotliCompressSync(await dashboard(root, directory)));
}

/**
 * Builds the dashboard as one HTML page.
 *
 * @param root the project's directory.
 * @param directory for temporary files.
 * @returns the page. Afterwards, the caller must end esbuild with `stop()`.
 * @throws {Error} when the page cannot be built.
 */
export async function dashboard(root: string, directory: string): Promise<string> {
  const file = `${directory}/dashboard.js`;
  const options = ["--quiet", "--frozen", "--platform", "browser", "--minify", "--output", file];
  const outcome = await run(root, Deno.execPath(), ["bundle", ...options, `${root}/lib/ui/main.tsx`]);
  if (!outcome.ok) throw new BuildError(`bundling the dashboard failed:\n${outcome.text}`);
  const script = (await Deno.readTextFile(file)).trim().replaceAll("</script", "<\\/script");
  await Deno.remove(file);
  const style = await styleSheet(root);
  const page = await Deno.readTextFile(`${root}/lib/ui/page.html`);
  return [
    [POLICY, `content="${policyFor(script, style)}"`],
    [STYLE, `<style>${style}</style>`],
    [SCRIPT, `<script type="module">${script}</script>`],
  ].reduce((text, [empty, filled]) => replaceOnce(text, empty!, filled!), page);
}

async function styleSheet(root: string): Promise<string> {
  const options = { bundle: true, minify: true, write: false } as const;
  const { outputFiles } = await build({ ...options, entryPoints: [`${root}/lib/ui/style.css`] });
  return outputFiles[0]!.text.trim();
}

function policyFor(script: string, style: string): string {
  return [
    "default-src 'none'",
    `script-src ${hashOf(script)}`,
    `style-src ${hashOf(style)}`,
    "connect-src 'self'",
    "img-src data:",
    "base-uri 'none'",
    "form-action 'none'",
    "require-trusted-types-for 'script'",
  ].join("; ");
}

function hashOf(text: string): string {
  return `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
}

function replaceOnce(text: string, empty: string, filled: string): string {
  const parts = text.split(empty);
  if (parts.length !== 2) {
    throw new BuildError(`expected one ${empty} in lib/ui/page.html, but found ${parts.length - 1}`);
  }
  return parts.join(filled);
}
