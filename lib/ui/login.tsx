/** The login page, which asks the user for an access token. */
import { useEffect, useRef, useState } from "preact/hooks";

export function Login({ error, onToken }: { error: string; onToken: (token: string) => void }) {
  const [token, setToken] = useState("");
  const field = useRef<HTMLInputElement>(null);
  // `autofocus` works only once for each page load, so not after a wrong token.
  useEffect(() => field.current!.focus(), []);
  return (
    <main class="login">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onToken(token);
        }}
      >
        <h1>serf</h1>
        <label for="token">Agent RPC token</label>
        <input
          id="token"
          type="password"
          autocomplete="current-password"
          required
          ref={field}
          value={token}
          onInput={(event) => setToken(event.currentTarget.value)}
        />
        <button type="submit">Open</button>
        <p class="error" role="alert">{error}</p>
      </form>
    </main>
  );
}
